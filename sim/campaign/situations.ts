import type { GossipEffect } from "../../gossip/strategy.ts";
import type { Cluster } from "../cluster.ts";
import type { Message, ProcessInfo, ViewChange, Watcher } from "../observation.ts";
import { gained, lost } from "../view_change.ts";

/** The situations that a gossip campaign must reach to have adequate coverage. */
export const SITUATIONS: readonly string[] = Object.freeze([
  "two nodes with one name",
  "leave during a partition",
  "push/pull in mid-join",
  "restart at another address",
  "restart at the same address",
  "new name at a known address",
  "generation went back",
  "late timer",
  "paused node returns after removal",
  "death during a partition",
  "exchange failed",
  "inbox overflowed",
  "process died between two effects",
  "cluster of one node",
  "burst released",
]);

/** Detects the common {@link SITUATIONS} in a run, and counts those that the protocol reports. */
export class SituationCounter implements Watcher {
  /** The number of occurrences of each situation. */
  readonly hits: Map<string, number> = new Map<string, number>();
  readonly #cluster: Cluster;
  readonly #lastOf = new Map<string, ProcessInfo>();
  readonly #addresses = new Map<string, string>();
  readonly #lostAsleep = new Map<string, number>();
  readonly #dying = new WeakSet<ProcessInfo>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Counts one occurrence. */
  hit(situation: string): void {
    this.hits.set(situation, (this.hits.get(situation) ?? 0) + 1);
  }

  /** The node names seen so far. */
  get names(): number {
    return this.#lastOf.size;
  }

  /** Returns the most recently started process with a name. */
  lastOf(name: string): ProcessInfo | undefined {
    return this.#lastOf.get(name);
  }

  /** Records that a process is scheduled to crash in the middle of a step. */
  dying(proc: ProcessInfo): void {
    this.#dying.add(proc);
  }

  /** See {@link Watcher.started}. */
  started(proc: ProcessInfo): void {
    const last = this.#lastOf.get(proc.name);
    if (last !== undefined) {
      if (last.phase === "running") this.hit("two nodes with one name");
      const moved = last.address !== proc.address;
      this.hit(moved ? "restart at another address" : "restart at the same address");
      if (proc.generation < last.generation) this.hit("generation went back");
    }
    this.#lastOf.set(proc.name, proc);
    const before = this.#addresses.get(proc.address);
    if (before !== undefined && before !== proc.name) this.hit("new name at a known address");
    this.#addresses.set(proc.address, proc.name);
  }

  /** See {@link Watcher.ended}. */
  ended(proc: ProcessInfo): void {
    if (this.#dying.has(proc) && this.#cluster.running(proc.slot) === undefined) {
      this.hit("process died between two effects");
    }
  }

  /** See {@link Watcher.leaving}. */
  leaving(): void {
    if (this.#cluster.network.conditions.isPartitioned) this.hit("leave during a partition");
  }

  /** See {@link Watcher.viewed}. */
  viewed(_proc: ProcessInfo, change: ViewChange): void {
    const { before, peers } = change;
    if (peers.length === 1 && before.length > 1) this.hit("cluster of one node");
    if (peers.length < before.length) {
      for (const { name } of lost(change)) {
        if (this.#cluster.network.conditions.isPartitioned) this.hit("death during a partition");
        if (this.#lastOf.get(name)?.paused) this.#lostAsleep.set(name, this.#cluster.now);
      }
    } else if (this.#lostAsleep.size > 0) {
      for (const { name } of gained(change)) {
        if (this.#lostAsleep.delete(name)) this.hit("paused node returns after removal");
      }
    }
  }

  /** See {@link Watcher.delivered}. */
  delivered({ slot }: ProcessInfo): void {
    if (this.#cluster.network.conditions.bursts(slot)) this.hit("burst released");
  }

  /** See {@link Watcher.written}. */
  written(message: Message): void {
    const { from, kind } = message;
    if (kind === "response" && "joining" in from && from.joining === true) {
      this.hit("push/pull in mid-join");
    }
  }

  /** See {@link Watcher.exchanged}. */
  exchanged(_proc: ProcessInfo, outcome: "response" | "failed"): void {
    if (outcome === "failed") this.hit("exchange failed");
  }

  /** See {@link Watcher.overflowed}. */
  overflowed(): void {
    this.hit("inbox overflowed");
  }

  /** See {@link Watcher.effect}. */
  effect(_proc: ProcessInfo, effect: GossipEffect): void {
    if (effect.type === "counted" && effect.counter === "lateTimer") this.hit("late timer");
  }
}
