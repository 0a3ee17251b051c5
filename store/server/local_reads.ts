/**
 * Linearizable reads from this member's replicas. A write commits only when every in-sync replica
 * has it, so each of them has the current value of any key that no uncommitted change writes, as in
 * CRAQ (Terrace and Freedman, 2009).
 *
 * @module
 */
import { memberOf, NO_STATE, type State } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import type { Value } from "../core/operation.ts";
import { type ExpiryClock, MAX_SKEW_MS } from "./expiry_clock.ts";
import type { Replicas } from "./replicas.ts";

/** See the module. */
export class LocalReads {
  readonly #context: MemberContext;
  readonly #replicas: Replicas;
  readonly #expiryClock: ExpiryClock;
  #state: State = NO_STATE;
  #session: number | undefined;

  constructor(context: MemberContext, replicas: Replicas, expiryClock: ExpiryClock) {
    this.#context = context;
    this.#replicas = replicas;
    this.#expiryClock = expiryClock;
  }

  /** Applies a state, after the replicas have. */
  update(state: State): void {
    this.#state = state;
    this.#session = memberOf(state, this.#context.local.member)?.session?.number;
  }

  /**
   * The current state of a key; `undefined` if only its leader can tell.
   *
   * @param monotonicMs Read after the call began.
   */
  get(partition: number, key: string, monotonicMs: number): Value | undefined {
    const { local, wallMs } = this.#context;
    const { partitions, version, restore } = this.#state;
    const held = this.#replicas.get(partition);
    const epoch = partitions[partition]?.leader?.epoch;
    if (held === undefined || epoch === undefined || restore !== undefined) return undefined;
    const { replica, isInSync } = held;
    if (!isInSync || !replica.isConfirmedIn(epoch)) return undefined;
    if (replica.isDirty(key)) return undefined;
    const now = { monotonicMs, wallMs: wallMs() };
    if (local.session !== this.#session || !local.holdsReadLease?.(version, now)) return undefined;
    const value = replica.entries.get(key);
    if (value.expiresAtMs === Infinity) return value;
    const isNearExpiry = value.expiresAtMs <= now.wallMs + MAX_SKEW_MS;
    return isNearExpiry || !this.#expiryClock.agrees(now) ? undefined : value;
  }
}
