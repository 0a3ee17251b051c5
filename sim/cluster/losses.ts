import type { PartitionRecord, State } from "../../cluster/coordination/core/state.ts";
import { replicaId } from "../../cluster/store/server/assignments.ts";
import { type Process, replicaOf } from "./process.ts";
import type { ModelStorage } from "./database/model.ts";

/**
 * Detects the partitions whose acknowledged writes may be gone, because no in-sync replica is left in the cluster. It does not trust
 * `partitionLost`: after a re-bootstrap the members may know only an outdated table.
 */
export class Losses {
  readonly #living: ReadonlyMap<string, Process>;
  readonly #clusters = new Set<string>();
  /** The last record of each partition that was not in recovery. */
  readonly #records: PartitionRecord[] = [];
  /** The lost partitions that have no new leader yet. */
  readonly #pending = new Set<number>();
  #latest: State | undefined;

  constructor(living: ReadonlyMap<string, Process>) {
    this.#living = living;
  }

  /** The token of a partition's leader in the latest state. */
  token(partition: number): number | undefined {
    return this.#latest?.partitions[partition]?.leader?.epoch;
  }

  /** @returns The lost partitions that get a leader again with this state. All responses before it must be correct. */
  committed(state: State): readonly number[] {
    const { cluster, version, partitions } = state;
    const isNewer = !this.#clusters.has(cluster) ||
      (cluster === this.#latest!.cluster && version > this.#latest!.version);
    if (cluster === "" || !isNewer) return [];
    this.#clusters.add(cluster);
    this.#latest = state;
    return partitions.flatMap((record, partition) => {
      if (record.recovering === true) return [];
      if (this.#isLost(partition, state)) this.#pending.add(partition);
      this.#records[partition] = record;
      return record.leader !== undefined && this.#pending.delete(partition) ? partition : [];
    });
  }

  #isLost(partition: number, state: State): boolean {
    const before = this.#records[partition];
    const { storeGeneration, recoveryVersion, persistedGeneration } = state.partitions[partition]!;
    if (before?.storeGeneration === undefined) return false;
    // A load loses only the writes that the database itself had lost.
    if (persistedGeneration === (before.persistedGeneration ?? before.storeGeneration)) {
      return storeGeneration !== before.storeGeneration &&
        isLossyLoad(this.#living, partition, storeGeneration);
    }
    if (storeGeneration !== before.storeGeneration) return true;
    if (recoveryVersion === before.recoveryVersion) return false;
    return !before.inSync.some((place) =>
      state.members.some(({ id, isGone }) => id === place.member && !isGone) &&
      this.#living.values().some((process) =>
        replicaOf(process, partition)?.id === replicaId(place)
      )
    );
  }
}

/** Whether a partition was loaded from a database that had gone back in time and was not yet repaired. */
export function isLossyLoad(
  living: ReadonlyMap<string, Process>,
  partition: number,
  stored: number | undefined,
): boolean {
  return living.values().some(({ strategy }) =>
    (strategy?.storage as ModelStorage | undefined)?.model.lossyLoads.has(`${partition} ${stored}`)
  );
}

/** Whether a partition is being loaded from a database that had a copy of it, and has none now. */
export function loadsErasedCopy(
  living: readonly Process[],
  partition: number,
  { loading, persistedGeneration }: PartitionRecord,
): boolean {
  return loading === true &&
    living.some(({ strategy }) =>
      (strategy?.storage as ModelStorage | undefined)?.model.hasErased(
        partition,
        persistedGeneration!,
      )
    );
}
