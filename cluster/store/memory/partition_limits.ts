import { hasFeature } from "../../coordination/core/features.ts";
import type { State } from "../../coordination/core/state.ts";
import { MAX_CHANGE_BYTES, type RequestId } from "../core/change.ts";
import { managedConsumerOf, NAMESPACE_RULES } from "../core/memory/consumers.ts";
import { isNamed } from "../core/replica/deduplication.ts";
import type { Limits } from "../core/leader/limits.ts";
import { isGrouped, namespaceOf } from "../core/keys.ts";
import { heapShareBytes } from "../core/memory/log_retention.ts";
import { REFUSED, type Refused } from "../core/operation.ts";
import type { Replica } from "../core/replica/replica.ts";
import { fitsReserve } from "../core/memory/reserve.ts";
import { PORTIONS } from "../core/memory/thresholds.ts";
import type { Usage } from "../core/memory/usage.ts";
import { hasMemoryForLargeValues } from "../large_values.ts";
import { MAX_VALUE_LENGTH } from "../values.ts";
import type { Pressure } from "../wire/methods.ts";
import { ALL_DATA, type MemoryBudget } from "./budget.ts";

const MIB = 1024 * 1024;
/** A namespace with its own reserve may use this much on a full member, and so may the ids of writes. */
const RESERVE_BYTES = 16 * MIB;
/** Objects and jobs cannot wait, so they are refused only at these amounts of uncommitted changes. */
const MAX_PARTITION_BYTES = 32 * MIB;
const MAX_MEMBER_BYTES = 128 * MIB;
/** A partition may always have one change of this size in flight, so that a stalled one blocks no other. */
const SMALL_CHANGE_BYTES = 4 * 1024;
/** Pending hits take at most this much of a member, and this share of its budget. */
export const MAX_PENDING_HIT_BYTES: number = 8 * MIB;

/** What the memory of a partition's replicas allows its leader to accept. */
export class PartitionLimits implements Limits {
  maxChangeBytes: number = MAX_CHANGE_BYTES;
  readonly #budget: MemoryBudget;
  readonly #replica: Replica;
  readonly #partition: number;
  readonly #state: () => State;

  constructor(budget: MemoryBudget, replica: Replica, partition: number, state: () => State) {
    this.#budget = budget;
    this.#replica = replica;
    this.#partition = partition;
    this.#state = state;
  }

  get usage(): Usage {
    return this.#budget.replicas.usage;
  }

  get hasDiskFailed(): boolean {
    return this.#budget.replicas.hasDiskFailed;
  }

  get loadRefusal(): Refused {
    return hasFeature(this.#state(), "loadRefusals") ? REFUSED.loading : REFUSED.busy;
  }

  /** Of the members with an in-sync replica that are under pressure. */
  get reports(): readonly Pressure[] {
    const { pressures } = this.#budget;
    if (pressures.size === 0) return [];
    return this.#state().partitions[this.#partition]!.inSync.flatMap(({ member }) =>
      pressures.get(member) ?? []
    );
  }

  /** A flush cannot be refused, so hits near any limit go through the log one by one. */
  allowsPendingHit(key: string, request: RequestId): boolean {
    const { usage, maxBytes, hasDiskFailed } = this.#budget.replicas;
    if (hasDiskFailed || (this.#replica.database && usage.persistence?.keeps(key))) return false;
    return usage.pendingHitBytes <
        Math.min(MAX_PENDING_HIT_BYTES, maxBytes * PORTIONS.pendingHits) &&
      usage.pinnedBytes < maxBytes && !this.#mayFillStore(key) &&
      (this.refuseGrowth(key) ?? this.refuseChange(0, request)) === undefined;
  }

  #mayFillStore(key: string): boolean {
    const { storeLimits, replicas: { usage } } = this.#budget;
    if (storeLimits.size === 0) return false;
    const namespace = namespaceOf(key);
    return !usage.isEvictable(namespace) &&
      usage.bytesOf(namespace) + usage.pendingHitBytes >= (storeLimits.get(namespace) ?? Infinity);
  }

  refuseChange(bytes: number, request: RequestId | undefined): Refused | undefined {
    const { usage, maxBytes, heapLimitBytes } = this.#budget.replicas;
    const ownBytes = this.#replica.log.uncommittedBytes;
    const hasNoRoomForIds = usage.deduplicationBytes > RESERVE_BYTES &&
      usage.pinnedBytes >= maxBytes;
    if (hasNoRoomForIds && request !== undefined && isNamed(request[0])) return REFUSED.full;
    if (ownBytes === 0 && bytes <= SMALL_CHANGE_BYTES) return undefined;
    const heapBytes = heapShareBytes(heapLimitBytes);
    const limitBytes = request === undefined
      ? Math.min(MAX_MEMBER_BYTES, 2 * heapBytes)
      : Math.min(PORTIONS.uncommitted * maxBytes, MAX_PARTITION_BYTES / 2, heapBytes / 2) *
        (ownBytes === 0 ? 2 : 1);
    return usage.uncommittedBytes > limitBytes || ownBytes > MAX_PARTITION_BYTES
      ? REFUSED.busy
      : undefined;
  }

  refuseValue(length: number): Refused | undefined {
    return length <= MAX_VALUE_LENGTH || hasMemoryForLargeValues() ? undefined : REFUSED.largeValue;
  }

  refuseGrowth(key: string): Refused | undefined {
    const { pressures, own, replicas: { usage } } = this.#budget;
    if (pressures.size === 0) return undefined;
    const namespace = namespaceOf(key);
    const { admissionKey, isByQueue = false } = NAMESPACE_RULES.get(namespace) ?? {};
    if (admissionKey && (key !== admissionKey || usage.bytesOf(namespace) < RESERVE_BYTES)) return;
    const refuses = ({ full, large }: Pressure) =>
      full.includes(namespace) || (full.includes(ALL_DATA) && !fitsReserve(key, large));
    const throttles = ({ throttled }: Pressure) =>
      throttled.includes(namespace) || throttled.includes(ALL_DATA);
    const canWait = !isGrouped(key) || key === managedConsumerOf(namespace)?.group ||
      isByQueue;
    const fails = (pressure: Pressure) => refuses(pressure) && !(canWait && pressure.expectsRelief);
    if (fails(own)) return REFUSED.full;
    const { reports } = this;
    if (reports.some(fails)) return REFUSED.followerFull;
    if (reports.some(refuses)) return REFUSED.busy;
    return !isGrouped(key) && reports.some(throttles) ? REFUSED.busy : undefined;
  }
}
