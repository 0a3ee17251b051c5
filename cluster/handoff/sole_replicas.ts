/**
 * With `provide` and one replica nobody leads a partition while it moves: else what is written meanwhile would stay behind. The table keeps
 * its leader, which stores need; the application is shown none.
 *
 * @module
 */
import type { PartitionChange } from "../../coordination/core/commands.ts";
import { memberOf, type PartitionRecord, type State } from "../../coordination/core/state.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import type { LeaderWork } from "../../coordination/leaderships.ts";

/** Which partitions rest while their only copy moves. */
export class SoleCopies {
  readonly #runtime: MemberRuntime;
  /** Partitions under whose leadership the application works, and until when that is waited for. */
  readonly #working = new Map<number, { untilMs: number }>();
  readonly #asked = new Map<number, number>();

  constructor(runtime: MemberRuntime) {
    this.#runtime = runtime;
  }

  /** A state for the application's view. */
  shown(state: State): State {
    return this.#mapResting(state, ({ leader: _, ...record }) => record);
  }

  /** A state for the own leaderships: what rests hangs on no session, but can still be handed on. */
  led(state: State): State {
    return this.#mapResting(
      state,
      (record) => record.next ? record : { ...record, leader: { ...record.leader!, session: -1 } },
    );
  }

  /** The token under which this member goes on with the stores of a partition that rests. */
  tokenOf(partition: number): number | undefined {
    const { state, strategy } = this.#runtime;
    const record = state.partitions[partition];
    if (record === undefined || record.next || !this.#applies(state) || !rests(record)) return;
    const { session, token } = record.leader!;
    return session === strategy.session && strategy.holdsLease ? token : undefined;
  }

  /** Whether the application has stopped writing to a partition, as far as it must before that is read. */
  isQuiet(partition: number): boolean {
    const { state, clock } = this.#runtime;
    return !this.#applies(state) ||
      clock.now() >= (this.#working.get(partition)?.untilMs ?? -Infinity);
  }

  /** The same work, whose end a move waits for. */
  awaited(work: LeaderWork): LeaderWork {
    const { clock, options: { drainTimeoutMs } } = this.#runtime;
    return async (partition, held) => {
      const working = { untilMs: Infinity };
      this.#working.set(partition, working);
      held.signal.addEventListener("abort", () => working.untilMs = clock.now() + drainTimeoutMs);
      try {
        await work(partition, held);
      } finally {
        if (this.#working.get(partition) === working) this.#working.delete(partition);
      }
    };
  }

  /** What ends a rest that would last: the receiver is down, or rebalancing was paused half-way. Each is told once. */
  shortcuts(state: State): readonly PartitionChange[] {
    if (!this.#applies(state)) return [];
    const { strategy, wallMs } = this.#runtime;
    const own = strategy.member;
    const isPaused = wallMs() < (state.pausedUntilMs ?? 0);
    return state.partitions.flatMap((record, partition): PartitionChange | [] => {
      const { number: on, leader, synced, behind, next } = record;
      if (leader?.member !== own || !rests(record) || this.#asked.get(partition) === on) return [];
      const isAlone = [...synced, ...behind]
        .every(({ member }) => member === own || memberOf(state, member)?.session === undefined);
      const isStuck = isPaused && synced.length > 1 && !next && synced[0]!.member === own;
      if (!isAlone && !isStuck) return [];
      this.#asked.set(partition, on);
      return isAlone
        ? { partition, on, synced: [own], behind: [] }
        : { partition, on, next: synced[1]!.member };
    });
  }

  #applies({ members }: State): boolean {
    return this.#runtime.options.provide !== undefined &&
      members.every((one) => one.replicas === 1);
  }

  #mapResting(state: State, change: (record: PartitionRecord) => PartitionRecord): State {
    if (!this.#applies(state) || !state.partitions.some(rests)) return state;
    return { ...state, partitions: state.partitions.map((one) => rests(one) ? change(one) : one) };
  }
}

function rests({ leader, synced, behind }: PartitionRecord): boolean {
  return leader !== undefined && synced.length + behind.length > 1;
}
