import { NO_STATE, type State } from "../../../coordination/core/state.ts";
import { internalsOf } from "../../../cluster/internals.ts";
import type { Replicas } from "../../../store/server/replicas.ts";
import type { Mark } from "../../../store/core/change.ts";
import type { Replica } from "../../../store/core/replica.ts";
import { replicaId } from "../../../store/server/assignments.ts";
import type { Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** Looks into the members after every instant: whatever was confirmed is on every replica that the latest table calls synced. */
export class Confirmed implements Workload {
  readonly #world: ClusterWorld;
  readonly #replicas = new WeakMap<Process, Replicas>();
  readonly #marks: (Mark | undefined)[] = [];
  #state: State = NO_STATE;
  #synced: readonly (readonly string[])[] = [];

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  attach(process: Process): void {
    internalsOf(process.cluster, "look")
      .onStart(({ persistence }) => this.#replicas.set(process, persistence.replicas));
  }

  committed(state: State): void {
    if (state.version <= this.#state.version) return;
    this.#synced = state.partitions.map(({ synced, stored, chosen, doubt }, partition) => {
      const before = this.#state.partitions[partition];
      if (before?.stored !== stored || before?.chosen !== chosen) {
        this.#marks[partition] = undefined;
      }
      return stored === undefined || doubt === true ? [] : synced.map(replicaId);
    });
    this.#state = state;
  }

  look(): string | undefined {
    for (let partition = 0; partition < this.#synced.length; partition++) {
      if (this.#synced[partition]!.length === 0) continue;
      for (const process of this.#world.living.values()) {
        const replica = this.#syncedCopy(process, partition);
        if (replica === undefined) continue;
        const { position = 0, epoch = 0 } = this.#marks[partition] ?? {};
        if (
          !replica.isComplete || replica.log.lastIndex < position ||
          (replica.log.epochAt(position) ?? epoch) !== epoch
        ) {
          return `${process.name} counts as synced, and lacks confirmed change ${position} of partition ${partition}`;
        }
        if (replica.log.commitIndex > position) {
          this.#marks[partition] = replica.log.markAt(replica.log.commitIndex);
        }
      }
    }
    return undefined;
  }

  /** Replicas that have come equally far are equal. */
  finish(): string | undefined {
    for (const partition of this.#synced.keys()) {
      const texts = new Map<number, string>();
      for (const process of this.#world.living.values()) {
        const replica = this.#syncedCopy(process, partition);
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

  #syncedCopy(process: Process, partition: number): Replica | undefined {
    const replicas = this.#replicas.get(process);
    if (this.#world.disks !== undefined && replicas?.journal === undefined) return; // it still reads
    const held = replicas?.get(partition);
    return held !== undefined && held.storedSince === this.#state.partitions[partition]!.stored &&
        this.#synced[partition]!.includes(held.id)
      ? held.replica
      : undefined;
  }
}
