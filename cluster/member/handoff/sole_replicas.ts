/**
 * With `provide` and one replica, leadership is suspended while a partition moves, because concurrent writes
 * would be lost. The replicated state keeps the leader, which stores need, but the application sees none.
 *
 * @module
 */
import type { PartitionChange } from "../../coordination/core/commands.ts";
import { memberOf, type PartitionRecord, type State } from "../../coordination/core/state.ts";
import type { RuntimeContext } from "../runtime_context.ts";
import type { LeaderWork } from "../../coordination/leaderships.ts";

/** Tracks the partitions that are suspended while their only replica moves. */
export class SoleReplicas {
  readonly #runtime: RuntimeContext;
  /** Partitions with running leader work, and the deadline for that work to stop. */
  readonly #working = new Map<number, { untilMs: number }>();
  readonly #proposed = new Map<number, number>();

  constructor(runtime: RuntimeContext) {
    this.#runtime = runtime;
  }

  /** A state for the application's view. */
  forView(state: State): State {
    return this.#mapSuspended(state, ({ leader: _, ...record }) => record);
  }

  /** The state for local leaderships: a suspended one matches no session, but can still be handed off. */
  forLeaderships(state: State): State {
    return this.#mapSuspended(
      state,
      (record) =>
        record.nextLeader ? record : { ...record, leader: { ...record.leader!, session: -1 } },
    );
  }

  /** The fencing token with which the store keeps serving a suspended partition. */
  epochOf(partition: number): number | undefined {
    const { state, strategy } = this.#runtime;
    const record = state.partitions[partition];
    if (
      record === undefined || record.nextLeader || !this.#applies(state) || !isSuspended(record)
    ) {
      return;
    }
    const { session, epoch } = record.leader!;
    return session === strategy.session && strategy.holdsLease ? epoch : undefined;
  }

  /** Whether the application has stopped writing to a partition, if an export requires that. */
  isQuiesced(partition: number): boolean {
    const { state, clock } = this.#runtime;
    return !this.#applies(state) ||
      clock.now() >= (this.#working.get(partition)?.untilMs ?? -Infinity);
  }

  /** Wraps leader work so that a move waits for it to finish. */
  tracked(work: LeaderWork): LeaderWork {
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

  /** Changes that end a suspension when the receiver is down or rebalancing was paused midway. Each is returned once. */
  stalledMoveChanges(state: State): readonly PartitionChange[] {
    if (!this.#applies(state)) return [];
    const { strategy, wallMs } = this.#runtime;
    const own = strategy.member;
    const isPaused = wallMs() < (state.pausedUntilMs ?? 0);
    return state.partitions.flatMap((record, partition): PartitionChange | [] => {
      const { version: expectedVersion, leader, inSync, lagging, nextLeader } = record;
      if (
        leader?.member !== own || !isSuspended(record) ||
        this.#proposed.get(partition) === expectedVersion
      ) {
        return [];
      }
      const isAlone = [...inSync, ...lagging]
        .every(({ member }) => member === own || memberOf(state, member)?.session === undefined);
      const isStuck = isPaused && inSync.length > 1 && !nextLeader && inSync[0]!.member === own;
      if (!isAlone && !isStuck) return [];
      this.#proposed.set(partition, expectedVersion);
      return isAlone
        ? { partition, expectedVersion, inSync: [own], lagging: [] }
        : { partition, expectedVersion, nextLeader: inSync[1]!.member };
    });
  }

  #applies({ members }: State): boolean {
    return this.#runtime.options.provide !== undefined &&
      members.every((one) => one.replicas === 1);
  }

  #mapSuspended(state: State, change: (record: PartitionRecord) => PartitionRecord): State {
    if (!this.#applies(state) || !state.partitions.some(isSuspended)) return state;
    return {
      ...state,
      partitions: state.partitions.map((one) => isSuspended(one) ? change(one) : one),
    };
  }
}

function isSuspended({ leader, inSync, lagging }: PartitionRecord): boolean {
  return leader !== undefined && inSync.length + lagging.length > 1;
}
