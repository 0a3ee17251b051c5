import { NO_STATE, type State } from "../../../cluster/coordination/core/state.ts";
import type { Replicas } from "../../../cluster/store/server/replicas.ts";
import type { Mark } from "../../../cluster/store/core/change.ts";
import type { Replica } from "../../../cluster/store/core/replica/replica.ts";
import { replicaId } from "../../../cluster/store/server/assignments.ts";
import { onEngineStart, type Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** Checks after every instant that each in-sync replica of the latest assignment has all committed changes. */
export class CommittedChanges implements Workload {
  readonly #world: ClusterWorld;
  readonly #replicas = new WeakMap<Process, Replicas>();
  readonly #marks: (Mark | undefined)[] = [];
  #state: State = NO_STATE;
  #inSync: readonly (readonly string[])[] = [];

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  attach(process: Process): void {
    onEngineStart(
      process.cluster,
      ({ persistence }) => this.#replicas.set(process, persistence.replicas),
    );
  }

  committed(state: State): void {
    if (state.version <= this.#state.version) return;
    this.#inSync = state.partitions.map(
      ({ inSync, storeGeneration, recoveryVersion, recovering }, partition) => {
        const before = this.#state.partitions[partition];
        if (
          before?.storeGeneration !== storeGeneration || before?.recoveryVersion !== recoveryVersion
        ) {
          this.#marks[partition] = undefined;
        }
        return storeGeneration === undefined || recovering === true ? [] : inSync.map(replicaId);
      },
    );
    this.#state = state;
  }

  checkInvariants(): string | undefined {
    for (let partition = 0; partition < this.#inSync.length; partition++) {
      if (this.#inSync[partition]!.length === 0) continue;
      for (const process of this.#world.living.values()) {
        const replica = this.#inSyncReplica(process, partition);
        if (replica === undefined) continue;
        const { position = 0, epoch = 0 } = this.#marks[partition] ?? {};
        if (
          !replica.isComplete || replica.log.lastIndex < position ||
          (replica.log.epochAt(position) ?? epoch) !== epoch
        ) {
          return `${process.name} is listed as in sync, but lacks committed change ${position} of partition ${partition}`;
        }
        if (replica.log.commitIndex > position) {
          this.#marks[partition] = replica.log.markAt(replica.log.commitIndex);
        }
      }
    }
    return undefined;
  }

  /** Replicas with the same commit index are equal. */
  finish(): string | undefined {
    for (const partition of this.#inSync.keys()) {
      const texts = new Map<number, string>();
      for (const process of this.#world.living.values()) {
        const replica = this.#inSyncReplica(process, partition);
        if (replica === undefined) continue;
        const text = JSON.stringify(
          replica.entries.keys().sort().map((key) => [key, replica.entries.peek(key)]),
        );
        if ((texts.get(replica.log.commitIndex) ?? text) !== text) {
          return `the replicas of partition ${partition} differ`;
        }
        texts.set(replica.log.commitIndex, text);
      }
    }
    return undefined;
  }

  #inSyncReplica(process: Process, partition: number): Replica | undefined {
    const replicas = this.#replicas.get(process);
    if (this.#world.disks !== undefined && replicas?.journal === undefined) return; // it is still replaying its log
    const local = replicas?.get(partition);
    if (this.#state.partitions[partition]!.loading && !local?.replica.isComplete) return;
    return local !== undefined &&
        local.storedSince === this.#state.partitions[partition]!.storeGeneration &&
        this.#inSync[partition]!.includes(local.id)
      ? local.replica
      : undefined;
  }
}
