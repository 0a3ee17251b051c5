/**
 * Linearizable reads from this member's replicas. A write commits only when every in-sync replica
 * has it, so each of them has the current value of any key that no uncommitted change writes, as in
 * CRAQ (Terrace and Freedman, 2009).
 *
 * @module
 */
import type { Instant } from "../../coordination/core/sessions/lease.ts";
import { memberOf, NO_STATE, type State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { LOCAL_READ_MARGIN_MS } from "../core/clock_vote.ts";
import type { Survey, Value } from "../core/operation.ts";
import { Prefix } from "../core/prefixes/prefix.ts";
import type { Replica } from "../core/replica/replica.ts";
import { encodePartitions, survey } from "../core/prefixes/survey.ts";
import type { ExpiryClock } from "./expiry_clock.ts";
import type { Replicas } from "./replicas.ts";

/** Serves a read from this member's replica when that is known to be current. */
export class LocalReads {
  readonly #context: MemberContext;
  readonly #replicas: Replicas;
  readonly #expiryClock: ExpiryClock;
  #state: State = NO_STATE;
  #session: number | undefined;
  /** All partitions, encoded. It is set while followers may have prefix indexes. */
  #listedPartitions: string | undefined;

  constructor(context: MemberContext, replicas: Replicas, expiryClock: ExpiryClock) {
    this.#context = context;
    this.#replicas = replicas;
    this.#expiryClock = expiryClock;
  }

  /** Applies a state, after the replicas have. */
  update(state: State): void {
    this.#state = state;
    this.#replicas.usage.isQuiet.fill(false);
    this.#session = memberOf(state, this.#context.local.member)?.session?.number;
    if (this.#listedPartitions === undefined) return;
    if (this.#hasAllReplicas && this.#listedPartitions.length === state.partitions.length) return;
    this.#listedPartitions = undefined;
    for (const [partition, { replica }] of this.#replicas.all) {
      const isLed = state.partitions[partition]?.leader?.member === this.#context.local.member;
      if (!isLed) replica.entries.prefixIndexes.clear();
    }
  }

  /**
   * The current state of a key; `undefined` if only its leader can tell.
   *
   * @param monotonicMs Read after the call began.
   */
  get(partition: number, key: string, monotonicMs: number): Value | undefined {
    const replica = this.#confirmed(partition);
    if (replica === undefined || replica.isDirty(key)) return undefined;
    const now = { monotonicMs, wallMs: this.#context.wallMs() };
    if (!this.#mayRead(now)) return undefined;
    const value = replica.entries.get(key);
    return value.expiresAtMs < Infinity && value.expiresAtMs <= this.#nearExpiryMs(now)
      ? undefined
      : value;
  }

  /**
   * Surveys all partitions under the conditions of {@link get}, and leaves the others to their leaders.
   * `undefined`: it has no lease, the result exceeds a page, or the prefix has no finished index. A
   * member that lacks a replica must ask its peers anyway, so it builds no indexes as a follower.
   */
  list(text: string, monotonicMs: number): Survey | undefined {
    if (!this.#hasAllReplicas || !this.#replicas.usage.allowsPrefixIndexes) return undefined;
    const prefix = new Prefix(text);
    const now = { monotonicMs, wallMs: this.#context.wallMs() };
    if (prefix.depth === 0 || !this.#mayRead(now)) return undefined;
    this.#listedPartitions ??= encodePartitions([...this.#state.partitions.keys()]);
    const { prefixTable, isQuiet } = this.#replicas.usage;
    const found = survey({
      prefix,
      prefixTable,
      isQuiet,
      partitions: this.#listedPartitions,
      isForClear: false,
      find: (partition) => {
        const replica = this.#confirmed(partition);
        isQuiet[partition] = replica !== undefined &&
          replica.log.commitIndex === replica.log.lastIndex;
        return replica?.hasDirtyKeys(text) ? undefined : replica;
      },
      expiryMs: this.#nearExpiryMs(now),
    });
    return found.remaining.some(({ cursor }) => cursor > 0) ? undefined : found;
  }

  get #hasAllReplicas(): boolean {
    const { size } = this.#replicas.all;
    return size > 0 && size === this.#state.partitions.length;
  }

  #confirmed(partition: number): Replica | undefined {
    const held = this.#replicas.get(partition);
    const epoch = this.#state.partitions[partition]?.leader?.epoch;
    if (held === undefined || epoch === undefined) return undefined;
    const { replica, isInSync } = held;
    return isInSync && replica.isConfirmedIn(epoch) ? replica : undefined;
  }

  #mayRead(now: Instant): boolean {
    const { local } = this.#context;
    const { version, restore } = this.#state;
    if (local.session !== this.#session || !local.holdsReadLease?.(version, now)) return false;
    return restore === undefined;
  }

  /** The leader decides on the entries that expire by this wall time. */
  #nearExpiryMs(now: Instant): number {
    return this.#expiryClock.agrees(now) ? now.wallMs + LOCAL_READ_MARGIN_MS : Number.MAX_VALUE;
  }
}
