/**
 * Asks leaders for the histories of their partitions, with which a member compares the durable
 * replicas that it no longer needs. Without an answer, such a replica stays.
 *
 * @module
 */
import type { MemberContext } from "../../coordination/member_context.ts";
import { count, listOf, nullable, record } from "../../../kit/pure/shapes.ts";
import { type LeaderHistory, timelinesShape } from "../core/replication/timelines.ts";
import { HISTORIES, type HistoryQuery } from "../wire/methods.ts";
import type { Assignments } from "./assignments.ts";
import type { PartitionLeader } from "./partition_leader.ts";

/** Options of {@link Histories}. */
export interface HistoriesOptions {
  readonly context: MemberContext;
  readonly assignments: Assignments;
  readonly leaders: ReadonlyMap<number, PartitionLeader>;
  /** Whether a partition that was passed to {@link Histories.request} still needs its history. */
  readonly isWanted: (partition: number) => boolean;
  /** Gets the history of a wanted partition, from the leader that the current state names. */
  readonly onHistory: (partition: number, history: LeaderHistory) => void;
}

const responseShape = listOf(nullable(record({ epoch: count, timelines: timelinesShape })));

/** Both sides of the query for histories. */
export class Histories {
  readonly #options: HistoriesOptions;
  readonly #wanted = new Set<number>();
  /** Those of the wanted partitions whose query has no response yet, each with that query. */
  readonly #queries = new Map<number, Promise<void>>();
  #isDeferred = false;
  #isClosed = false;
  #cancelRetry: (() => void) | undefined;

  constructor(options: HistoriesOptions) {
    const { context } = this.#options = options;
    context.rpc.respond(HISTORIES, (query) => this.#respond(query));
    context.drains.add((signal) => this.#drain(signal));
  }

  /** Asks for a partition's history until its leader answers, or it is no longer wanted. */
  request(partition: number): void {
    this.#wanted.add(partition);
    if (this.#isDeferred) return;
    this.#isDeferred = true;
    this.#options.context.defer(() => {
      this.#isDeferred = false;
      this.#askWanted();
    });
  }

  /** Asks once. The result lacks the partitions whose leader is unknown, silent, or awaits a comparison. */
  async ask(partitions: readonly number[]): Promise<ReadonlyMap<number, LeaderHistory>> {
    const queries = [...this.#byLeader(partitions)].map(([addr, led]) => this.#query(addr, led));
    return new Map((await Promise.all(queries)).flat());
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
  }

  #askWanted(): void {
    const { context, isWanted, onHistory } = this.#options;
    if (this.#isClosed) return;
    for (const partition of this.#wanted) if (!isWanted(partition)) this.#wanted.delete(partition);
    const due = [...this.#wanted].filter((partition) => !this.#queries.has(partition));
    for (const [addr, partitions] of this.#byLeader(due)) {
      const query = this.#query(addr, partitions).then((histories) => {
        for (const partition of partitions) this.#queries.delete(partition);
        for (const [partition, history] of histories) {
          if (!this.#isClosed && isWanted(partition)) onHistory(partition, history);
        }
      }).catch(context.fail);
      for (const partition of partitions) this.#queries.set(partition, query);
    }
    if (this.#wanted.size === 0) return;
    this.#cancelRetry ??= context.clock.setTimer(context.local.timing.checkMs, () => {
      this.#cancelRetry = undefined;
      this.#askWanted();
    });
  }

  #byLeader(partitions: readonly number[]): ReadonlyMap<string, readonly number[]> {
    const groups = new Map<string, number[]>();
    for (const partition of partitions) {
      const addr = this.#options.assignments.leaderOf(partition)?.addr;
      if (addr !== undefined) (groups.get(addr) ?? groups.set(addr, []).get(addr)!).push(partition);
    }
    return groups;
  }

  async #query(addr: string, partitions: readonly number[]): Promise<[number, LeaderHistory][]> {
    const { assignments, context } = this.#options;
    const { state, generation } = assignments;
    const versions = partitions.map((at) => [at, state.partitions[at]!.version] as const);
    const response = await context.rpc.request(addr, HISTORIES, { generation, versions })
      .catch(() => undefined);
    if (!responseShape(response) || generation !== assignments.generation) return [];
    return partitions.flatMap((partition, i): [number, LeaderHistory][] => {
      const history = response![i];
      const { leader } = assignments.state.partitions[partition]!;
      return history && history.epoch === leader?.epoch ? [[partition, history]] : [];
    });
  }

  async #respond({ generation, versions }: HistoryQuery): Promise<(LeaderHistory | null)[]> {
    const { assignments, leaders } = this.#options;
    const unknown = versions.findLast(([at, version]) => !assignments.has(at, version));
    if (unknown !== undefined) {
      await new Promise<void>((resolve) => assignments.await(...unknown, resolve));
    }
    return versions.map(([partition, version]) => {
      const isKnown = assignments.isOwnGeneration(generation) &&
        assignments.has(partition, version);
      return isKnown && leaders.get(partition)?.core.history || null;
    });
  }

  /** A member that has handed its replicas off leaves an empty directory, if their leaders answer at once. */
  async #drain(signal: AbortSignal): Promise<void> {
    const { clock, local } = this.#options.context;
    this.#askWanted();
    if (this.#queries.size === 0 || signal.aborted) return;
    let cancel = () => {};
    const timeout = new Promise<void>((resolve) => {
      cancel = clock.setTimer(local.timing.checkMs, resolve);
    });
    await Promise.race([Promise.all(this.#queries.values()), timeout]);
    cancel();
  }
}
