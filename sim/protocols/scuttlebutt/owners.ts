import type { GossipEffect } from "../../../gossip/strategy.ts";
import type { ScuttlebuttEvent } from "../../../gossip/scuttlebutt/state/model.ts";
import type { Life, Watcher } from "../../observation.ts";

/** Maps each name and generation to its processes. Usually there is one, which is authoritative. */
export class Owners implements Watcher {
  /** By cluster, name and generation. */
  readonly #owners = new Map<string, Map<string, Map<number, Set<Life>>>>();

  /** See {@link Watcher.started}. */
  started(life: Life): void {
    this.#add(life, life.generation);
  }

  /** Records a raised generation. A process emits this event before it gossips that generation. */
  effect(life: Life, effect: GossipEffect): void {
    if (effect.type !== "event") return;
    const event = effect.event as ScuttlebuttEvent;
    if (event.type === "conflict" && event.id === life.name) this.#add(life, event.generation);
  }

  /**
   * Returns the processes that used a generation. If two collided, both are valid until one detects
   * the conflict.
   */
  of(clusterName: string, id: string, generation: number): ReadonlySet<Life> {
    return this.#owners.get(clusterName)?.get(id)?.get(generation) ?? NOBODY;
  }

  #add(life: Life, generation: number): void {
    const names = entryOf(this.#owners, life.clusterName, () => new Map());
    const generations = entryOf(names, life.name, () => new Map());
    entryOf(generations, generation, () => new Set<Life>()).add(life);
  }
}

function entryOf<K, V>(map: Map<K, V>, key: K, make: () => V): V {
  let value = map.get(key);
  if (value === undefined) map.set(key, value = make());
  return value;
}

const NOBODY: ReadonlySet<Life> = new Set();
