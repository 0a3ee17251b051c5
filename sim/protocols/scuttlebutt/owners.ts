import type { GossipEffect } from "../../../gossip/strategy.ts";
import type { ScuttlebuttEvent } from "../../../gossip/scuttlebutt/state/model.ts";
import type { ProcessInfo, Watcher } from "../../observation.ts";

/** Maps each name and generation to its processes. Usually there is one, which is authoritative. */
export class Owners implements Watcher {
  /** By cluster, name and generation. */
  readonly #owners = new Map<string, Map<string, Map<number, Set<ProcessInfo>>>>();

  /** See {@link Watcher.started}. */
  started(proc: ProcessInfo): void {
    this.#add(proc, proc.generation);
  }

  /** Records a raised generation. A process emits this event before it gossips that generation. */
  effect(proc: ProcessInfo, effect: GossipEffect): void {
    if (effect.type !== "event") return;
    const event = effect.event as ScuttlebuttEvent;
    if (event.type === "conflict" && event.id === proc.name) this.#add(proc, event.generation);
  }

  /**
   * Returns the processes that used a generation. If two collided, both are valid until one detects
   * the conflict.
   */
  of(clusterName: string, id: string, generation: number): ReadonlySet<ProcessInfo> {
    return this.#owners.get(clusterName)?.get(id)?.get(generation) ?? NO_OWNERS;
  }

  #add(proc: ProcessInfo, generation: number): void {
    const names = entryOf(this.#owners, proc.clusterName, () => new Map());
    const generations = entryOf(names, proc.name, () => new Map());
    entryOf(generations, generation, () => new Set<ProcessInfo>()).add(proc);
  }
}

function entryOf<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  let value = map.get(key);
  if (value === undefined) map.set(key, value = make());
  return value;
}

const NO_OWNERS: ReadonlySet<ProcessInfo> = new Set();
