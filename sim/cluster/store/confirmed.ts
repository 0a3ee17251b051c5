import { NO_STATE, type State } from "../../../coordination/core/state.ts";
import { internalsOf } from "../../../cluster/internals.ts";
import type { Copies } from "../../../store/copies.ts";
import type { Mark } from "../../../store/core/change.ts";
import type { Copy } from "../../../store/core/copy.ts";
import { copyId } from "../../../store/tables.ts";
import type { Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** Looks into the members after every instant: whatever was confirmed is on every copy that the latest table calls synced. */
export class Confirmed implements Workload {
  readonly #world: ClusterWorld;
  readonly #copies = new WeakMap<Process, Copies>();
  readonly #marks: (Mark | undefined)[] = [];
  #state: State = NO_STATE;
  #synced: readonly (readonly string[])[] = [];

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  attach(process: Process): void {
    internalsOf(process.cluster, "look")
      .onStart(({ persistence: keeping }) => this.#copies.set(process, keeping.copies));
  }

  committed(state: State): void {
    if (state.version <= this.#state.version) return;
    this.#synced = state.partitions.map(({ synced, stored, chosen, doubt }, partition) => {
      const before = this.#state.partitions[partition];
      if (before?.stored !== stored || before?.chosen !== chosen) {
        this.#marks[partition] = undefined;
      }
      return stored === undefined || doubt === true ? [] : synced.map(copyId);
    });
    this.#state = state;
  }

  look(): string | undefined {
    for (let partition = 0; partition < this.#synced.length; partition++) {
      if (this.#synced[partition]!.length === 0) continue;
      for (const process of this.#world.living.values()) {
        const copy = this.#syncedCopy(process, partition);
        if (copy === undefined) continue;
        const { position = 0, reign = 0 } = this.#marks[partition] ?? {};
        if (
          !copy.whole || copy.last < position || (copy.log.reignAt(position) ?? reign) !== reign
        ) {
          return `${process.name} counts as synced, and lacks confirmed change ${position} of partition ${partition}`;
        }
        if (copy.done > position) this.#marks[partition] = copy.markAt(copy.done);
      }
    }
    return undefined;
  }

  /** Copies that have come equally far are equal. */
  finish(): string | undefined {
    for (const partition of this.#synced.keys()) {
      const texts = new Map<number, string>();
      for (const process of this.#world.living.values()) {
        const copy = this.#syncedCopy(process, partition);
        if (copy === undefined) continue;
        const text = JSON.stringify(
          copy.keys().toSorted().map((key) => [key, copy.entries.get(key)]),
        );
        if ((texts.get(copy.done) ?? text) !== text) {
          return `the copies of partition ${partition} differ`;
        }
        texts.set(copy.done, text);
      }
    }
    return undefined;
  }

  #syncedCopy(process: Process, partition: number): Copy | undefined {
    const copies = this.#copies.get(process);
    if (this.#world.disks !== undefined && copies?.journal === undefined) return; // it still reads
    const held = copies?.get(partition);
    return held !== undefined && held.stored === this.#state.partitions[partition]!.stored &&
        this.#synced[partition]!.includes(held.id)
      ? held.copy
      : undefined;
  }
}
