import { NO_STATE, type State } from "../../../cluster/coordination/core/state.ts";
import { replicaId } from "../../../cluster/store/server/assignments.ts";
import { type Process, runtimeOf } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import type { DatabaseModel } from "./model.ts";
import type { Contents } from "./tables.ts";

/** Several times the number of rows that fit in a model transaction. */
const MAX_ROWS = 64;
const CHECK_INTERVAL_MS = 100;

/** Checks the database against the members' replicas, periodically and whenever it or the cluster's state has changed. */
export class DatabaseInvariants implements Workload {
  state: State = NO_STATE;
  readonly #world: ClusterWorld;
  readonly #model: DatabaseModel;
  /** For each partition: the highest position that was seen, and the highest before its last load. */
  readonly #positions = new Map<number, { highest: number; beforeLoad: number }>();
  #checked: Contents | undefined;
  #dueMs = 0;

  constructor(world: ClusterWorld, model: DatabaseModel) {
    this.#world = world;
    this.#model = model;
  }

  committed(state: State): void {
    if (state.version <= this.state.version) return;
    state.partitions.forEach(({ storeGeneration, persistedGeneration }, partition) => {
      const before = this.state.partitions[partition];
      if (storeGeneration === before?.storeGeneration) return;
      if (persistedGeneration === undefined || persistedGeneration === storeGeneration) {
        return void this.#positions.delete(partition);
      }
      this.#world.count("loads");
      const positions = this.#positions.get(partition);
      if (this.#model.unrepaired.has(partition)) {
        this.#model.lossyLoads.add(`${partition} ${storeGeneration}`);
        this.#positions.delete(partition); // uniqueness now depends on the clock, which may have been set back
      } else if (positions !== undefined) positions.beforeLoad = positions.highest;
    });
    this.state = state;
    this.#checked = undefined;
    const { name } = state.members.find(({ persists }) => !persists) ?? {};
    if (state.persistence && name) {
      this.#world.fail(`${name} is a member without the option persist`);
    }
  }

  /** Checks the size of a transaction, without each partition's last change, which cannot be split. */
  sent(writes: readonly { readonly rows: readonly { readonly position: number }[] }[]): void {
    this.#world.count("transactions");
    const rows = writes.flatMap(({ rows }) => {
      const last = Math.max(...rows.map(({ position }) => position));
      return rows.filter(({ position }) => position < last || position === 0);
    }).length;
    if (rows > MAX_ROWS) this.#world.fail(`a transaction has ${rows} rows`);
  }

  checkInvariants(): string | undefined {
    const { nowMs } = this.#world.time;
    if (this.#checked === this.#model.tables.contents && nowMs < this.#dueMs) return undefined;
    this.#dueMs = nowMs + CHECK_INTERVAL_MS;
    this.#checked = this.#model.tables.contents;
    for (
      const [partition, { persistedGeneration, recovering }] of this.state.partitions.entries()
    ) {
      if (persistedGeneration === undefined || recovering) continue;
      const { origin, position } = this.#model.tables.headerOf(partition);
      for (const process of this.#world.living.values()) {
        const violation = this.#check(
          process,
          partition,
          origin === persistedGeneration ? position : 0,
        );
        if (violation !== undefined) {
          return `partition ${partition} on ${process.name}: ${violation}`;
        }
      }
    }
    return undefined;
  }

  #check(process: Process, partition: number, storedIndex: number): string | undefined {
    const { inSync, storeGeneration } = this.state.partitions[partition]!;
    const data = process.strategy && runtimeOf(process)?.data;
    const local = data?.replicas.get(partition);
    if (!local?.replica.isComplete || local.storedSince !== storeGeneration) return undefined;
    if (!inSync.some((one) => replicaId(one) === local.id)) return undefined;
    const { log } = local.replica;
    if (log.lastIndex < storedIndex) return "the database is ahead of an in-sync replica";
    const texts = local.replica.entries.tables.get("texts\0");
    for (
      let slot = 0;
      texts && slot < texts.size && !this.#model.unrepaired.has(partition);
      slot++
    ) {
      if (texts.positionAt(slot) > storedIndex) return "the database lacks a committed write";
    }
    const leader = data!.leaderOf(partition);
    const isRequired =
      data!.assignments.state.partitions[partition]!.persistedGeneration !== undefined;
    if (
      isRequired && leader?.core.isReady && leader.epoch > (this.#model.epochs.get(partition) ?? 0)
    ) {
      return "a leader has committed before it fenced the database";
    }
    const { highest = 0, beforeLoad = 0 } = this.#positions.get(partition) ?? {};
    this.#positions.set(partition, { highest: Math.max(highest, log.lastIndex), beforeLoad });
    return log.commitIndex < beforeLoad ? "positions are issued again after a load" : undefined;
  }
}
