import type { MemoryReport } from "../../coordination/core/replicas/partition_sizes.ts";
import { burdenedMembers, limitedZones } from "../../coordination/core/replicas/zone_shares.ts";
import { type MemberId, nameOf, type State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { flag, listOf, number, record, text } from "../../../kit/pure/shapes.ts";
import { type ConsumerPressures, MANAGED_CONSUMERS } from "../core/memory/consumers.ts";
import { storeNamespace } from "../core/keys.ts";
import { largeConsumers, managedPressuresOf } from "../core/memory/reserve.ts";
import { REPAIR_LIMIT_SHARE, THRESHOLDS } from "../core/memory/thresholds.ts";
import type { Replicas } from "../server/replicas.ts";
import { type Pressure, REPORT_PRESSURE } from "../wire/methods.ts";
import {
  defaultMaxCacheBytes,
  defaultMaxDataBytes,
  processLimitBytes,
  processMemory,
} from "./default_budget.ts";
import {
  fullMemberReason,
  fullStoreReason,
  keptResultsReason,
  limitedZoneReason,
  nearlyFullReason,
  remedyFor,
  waitingReplicasReason,
} from "./health.ts";
import { Relief, sizesOf } from "./zones.ts";

const MIB = 1024 * 1024;
/** Stands for all data in a {@link Pressure}. */
export const ALL_DATA = "";
const NO_PRESSURE: Pressure = { full: [], throttled: [] };
const IS_CONSUMER_PRESSURE = /* @__PURE__ */ record({
  share: number,
  large: /* @__PURE__ */ listOf(text),
  isCrowded: flag,
});

/** Tracks the memory pressure of this member, and what its peers report of theirs. */
export class MemoryBudget {
  readonly replicas: Replicas;
  /** The stores that have a `maxBytes`, by namespace. */
  storeLimits: ReadonlyMap<string, number> = new Map();
  /** Only members under pressure are listed, this one included. */
  readonly pressures: Map<MemberId, Pressure & { readonly untilMs: number }> = new Map();
  /** Limits all stores with eviction together. Only the default budget has it. */
  maxCacheBytes: number = Infinity;
  /** The listener of a managed consumer's namespace is called for each report with its pressure, so at least once in each heartbeat. */
  readonly pressureListeners: Map<string, () => void> = new Map();
  /** Called when this member's pressure has changed, before the write that caused it is acknowledged. */
  onOwnPressure: (() => void) | undefined;
  /** The memory that the process may use. */
  processLimitBytes: () => number = processLimitBytes;
  readonly #context: MemberContext;
  readonly #configuredBytes: number | undefined;
  readonly #relief = new Relief();
  #policies: State["stores"];
  #own = NO_PRESSURE;
  #session = 0;
  /** The sizes of the snapshots that are being received. */
  readonly #incomingBytes = new Map<number, number>();
  #refusedUntilMs = -Infinity;
  #repairRefusedUntilMs = -Infinity;
  /** The size of the prefix indexes when they were last dropped. */
  #droppedIndexBytes = 0;

  constructor(context: MemberContext, replicas: Replicas, maxDataBytes: number | undefined) {
    this.replicas = replicas;
    this.#context = context;
    this.#configuredBytes = maxDataBytes;
    replicas.maxBytes = maxDataBytes ?? Infinity;
  }

  get own(): Pressure {
    return this.#own;
  }

  /** The members whose last report says that their budget is full, this one included. */
  get fullMembers(): readonly MemberId[] {
    return [...this.pressures].flatMap(([id, { full }]) => full.includes(ALL_DATA) ? id : []);
  }

  /** Whether another member's last report says that its budget is full. */
  get hasFullPeer(): boolean {
    return this.fullMembers.some((id) => id !== this.#context.local.member);
  }

  /** The input of the controller's limits for small zones. */
  get memoryReport(): MemoryReport {
    const { state, local } = this.#context;
    const budgetBytes = this.#configuredBytes ?? defaultMaxDataBytes();
    return { budgetBytes, ...sizesOf(state, local.member, this.replicas) };
  }

  /** What an operator should know, with the remedy. */
  get healthReasons(): readonly string[] {
    const { usage, usage: { pinnedBytes }, maxBytes } = this.replicas;
    const { state, local } = this.#context;
    const remedyOn = (member: MemberId) =>
      remedyFor(burdenedMembers(state).find(({ name }) => name === nameOf(member))?.zone);
    const reasons = [...this.pressures].flatMap(([member, pressure]) =>
      pressure.full.map((namespace) =>
        namespace === ALL_DATA
          ? fullMemberReason(nameOf(member), pressure, remedyOn(member))
          : fullStoreReason(nameOf(member), namespace)
      )
    );
    if (pinnedBytes >= THRESHOLDS.warning * maxBytes && pinnedBytes < maxBytes) {
      reasons.push(nearlyFullReason(usage, maxBytes, remedyOn(local.member)));
    }
    const keptResults = keptResultsReason(usage, maxBytes);
    if (keptResults && pinnedBytes >= THRESHOLDS.warning * maxBytes) reasons.push(keptResults);
    const nowMs = this.#context.clock.now();
    if (nowMs < this.#refusedUntilMs) {
      reasons.push(
        waitingReplicasReason(nowMs < this.#repairRefusedUntilMs, remedyOn(local.member)),
      );
    }
    return [...reasons, ...limitedZones(state).map(limitedZoneReason)];
  }

  update({ stores }: State): void {
    this.#forgetReportsOfFormerSession();
    if (this.replicas.all.size > 0) this.#applyDefault();
    if (stores === this.#policies) return;
    this.#policies = stores;
    const policies = stores ?? [];
    this.replicas.usage.setEvictable(
      policies.flatMap(({ name, evict }) => evict ? storeNamespace(name) : []),
    );
    this.storeLimits = new Map(
      policies.flatMap(({ name, maxBytes }) => maxBytes ? [[storeNamespace(name), maxBytes]] : []),
    );
  }

  /** Measures this member's pressure, and reports it if it has changed. */
  measure(): void {
    this.#fitPrefixIndexes();
    const { usage, maxBytes } = this.replicas;
    const managed = managedPressuresOf(usage, maxBytes);
    const isRelaxed = managed === undefined && usage.dataBytes < maxBytes;
    if (this.#own === NO_PRESSURE && isRelaxed && this.storeLimits.size === 0) return;
    const full: string[] = [], throttled: string[] = [];
    // Only a restore writes while it runs, and it may load as much as a repair.
    const isFull = usage.pinnedBytes >= maxBytes &&
      (this.#context.state.restore === undefined || !this.#fitsRepair(usage.pinnedBytes));
    const throttledBytes = Math.max(maxBytes, usage.pinnedBytes) * THRESHOLDS.throttle + MIB;
    if (isFull) full.push(ALL_DATA);
    else if (usage.dataBytes > throttledBytes) throttled.push(ALL_DATA);
    for (const [namespace, limit] of this.storeLimits) {
      const bytes = usage.bytesOf(namespace);
      if (bytes < limit) continue;
      if (!usage.isEvictable(namespace)) full.push(namespace);
      else if (bytes > limit * THRESHOLDS.throttle + MIB) throttled.push(namespace);
    }
    const large = full[0] === ALL_DATA ? largeConsumers(usage, maxBytes) : undefined;
    const expectsRelief = this.#expectsRelief(full.length > 0) || undefined;
    const pressure = full.length + throttled.length === 0 && managed === undefined
      ? NO_PRESSURE
      : { full, throttled, large, ...managed, expectsRelief };
    if (pressure === this.#own || JSON.stringify(pressure) === JSON.stringify(this.#own)) return;
    this.#own = pressure;
    this.#report();
    this.onOwnPressure?.();
  }

  /** Reports last for a lease, so one that is lost corrects itself. */
  heartbeat(): void {
    if (this.#own !== NO_PRESSURE) this.#report();
    for (const [member, { untilMs }] of this.pressures) {
      if (this.#context.clock.now() > untilMs) this.pressures.delete(member);
    }
  }

  record(member: MemberId, report: Pressure): void {
    const { full, throttled, large, expectsRelief } = report;
    const { clock, local } = this.#context;
    let managed: ConsumerPressures | undefined;
    for (const { field } of MANAGED_CONSUMERS) {
      if (IS_CONSUMER_PRESSURE(report[field])) managed = { ...managed, [field]: report[field]! };
    }
    if (full.length + throttled.length === 0 && !managed) return void this.pressures.delete(member);
    const untilMs = clock.now() + local.leaseMs;
    this.pressures.set(member, { full, throttled, large, ...managed, expectsRelief, untilMs });
    for (const { field, namespace } of MANAGED_CONSUMERS) {
      if (managed?.[field] !== undefined) this.pressureListeners.get(namespace)?.();
    }
  }

  /** Whether a snapshot may be received. */
  admitSnapshot(partition: number, bytes: number, isRepair: boolean): boolean {
    this.#applyDefault();
    const { replicas } = this;
    this.#incomingBytes.delete(partition);
    const replacedBytes = replicas.get(partition)?.replica.pinnedBytes ?? 0;
    let otherBytes = replicas.usage.pinnedBytes - replacedBytes;
    for (const [other, incoming] of this.#incomingBytes) {
      const replica = replicas.get(other)?.replica;
      if (replica?.isComplete === false) otherBytes += Math.max(0, incoming - replica.pinnedBytes);
      else this.#incomingBytes.delete(other);
    }
    // Deletes reach an outdated replica only by a snapshot, so one that adds nothing always fits.
    const fits = bytes <= replacedBytes ||
      (isRepair
        ? this.#fitsRepair(otherBytes + bytes)
        : otherBytes + bytes <= replicas.maxBytes * THRESHOLDS.hardLimit &&
          otherBytes < replicas.maxBytes * THRESHOLDS.reserveEnd);
    if (fits) this.#incomingBytes.set(partition, bytes);
    else {
      this.#refusedUntilMs = this.#context.clock.now() + this.#context.local.leaseMs;
      if (isRepair) this.#repairRefusedUntilMs = this.#refusedUntilMs;
    }
    return fits;
  }

  /** Whether a load from the database may add this much. */
  admitsLoad(bytes: number): boolean {
    this.#applyDefault();
    return this.#fitsRepair(this.replicas.usage.pinnedBytes + bytes);
  }

  /** A member without a session is not told that a peer has room again. Full peers keep reporting. */
  #forgetReportsOfFormerSession(): void {
    const { member, session } = this.#context.local;
    if (session === this.#session) return;
    this.#session = session;
    for (const id of this.pressures.keys()) if (id !== member) this.pressures.delete(id);
  }

  #expectsRelief(isFull: boolean): boolean {
    const { state, local, clock, wallMs } = this.#context;
    if (isFull) return this.#relief.isExpected(state, local.member, clock.now(), wallMs());
    this.#relief.reset();
    return false;
  }

  #fitsRepair(totalBytes: number): boolean {
    return totalBytes <= this.replicas.maxBytes * THRESHOLDS.hardLimit ||
      totalBytes <= this.processLimitBytes() * REPAIR_LIMIT_SHARE;
  }

  /** Dropped indexes are not built again until there is clearly more room, or each call would try. */
  #fitPrefixIndexes(): void {
    const { usage, maxBytes, all } = this.replicas;
    if (usage.prefixIndexBytes > 0 && usage.pinnedBytes + usage.prefixIndexBytes > maxBytes) {
      this.#droppedIndexBytes = usage.prefixIndexBytes;
      for (const { replica } of all.values()) replica.entries.prefixIndexes.clear();
    }
    usage.allowsPrefixIndexes = usage.pinnedBytes + 1.25 * this.#droppedIndexBytes < maxBytes;
  }

  /** Not before there is data, as finding the limits loads `node:v8`. */
  #applyDefault(): void {
    if (this.replicas.heapLimitBytes === Infinity) {
      this.replicas.heapLimitBytes = processMemory().heapLimitBytes;
    }
    if (this.replicas.maxBytes < Infinity) return;
    this.replicas.maxBytes = defaultMaxDataBytes();
    this.maxCacheBytes = defaultMaxCacheBytes();
  }

  #report(): void {
    const { state, rpc, local: { member } } = this.#context;
    this.record(member, this.#own);
    for (const { id, addr, session } of state.members) {
      if (id !== member && session !== undefined) {
        rpc.notify(addr, REPORT_PRESSURE, { ...this.#own, member });
      }
    }
  }
}
