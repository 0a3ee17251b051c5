import { RosterPlacement } from "./internal/_base.ts";
import { hashOption, type KeySpace } from "./internal/_key_space.ts";
import { RankedLocator } from "./internal/_ranked.ts";
import { Roster } from "./internal/_roster.ts";
import { rankWeighted } from "./internal/_weighted.ts";
import { RESIDENT } from "./hash/_kernel.ts";
import type { HashFamily } from "./hash/family.ts";
import type { LookupKey } from "./key.ts";
import type { Node } from "./node.ts";
import type { Algorithm, Locator, Placement } from "./placement.ts";

/** Settings of an algorithm that needs a hash family only. */
export interface HashOptions {
  /** Hash family; all members must use the same. @default {xxh64} */
  readonly hash?: HashFamily;
}

/**
 * Rendezvous hashing (Thaler and Ravishankar 1998), the same as ckit's: every node gets a score for the key, xorshift64* of key XOR
 * hash(name), and the lowest scores own it. The best balance and exactly minimal movement, at a cost per lookup that grows with the number
 * of nodes.
 *
 * With weights that differ, the score is −ln(1 − s/2^64) / weight, where s is the score above: the lowest wins with a probability in
 * proportion to its weight, equal weights give the unweighted order, and changing one weight moves keys from or to that node only.
 * (It is −weight/ln(u), highest wins, of the weighted rendezvous literature with u = 1 − s/2^64.) The logarithm is computed with basic
 * arithmetic, so that all runtimes agree on every bit.
 *
 * @example Usage
 * ```ts
 * import { rendezvous } from "@ck/cluster/shard";
 * import { assertEquals } from "@std/assert";
 *
 * const placement = rendezvous().place(["a", "b", { name: "big", weight: 4 }]);
 * const first = Array.from({ length: 600 }, (_, i) => placement.owners(`user:${i}`, 1)[0]);
 *
 * assertEquals(Math.round(first.filter((node) => node === "big").length / 100), 4);
 * ```
 *
 * @param options Settings.
 * @returns The algorithm.
 * @throws {TypeError} If an option is unknown, or `hash` is not a hash family.
 */
export function rendezvous(options: HashOptions = {}): Algorithm {
  const keys = hashOption("create rendezvous hashing", options);
  return Object.freeze({
    name: "rendezvous",
    place: (nodes: Iterable<Node>): Placement => new Rendezvous(keys, new Roster(nodes)),
  });
}

class Rendezvous extends RosterPlacement {
  readonly #keys: KeySpace;
  readonly #roster: Roster;
  /** The kernel's resident data: each node's hash, low word first. */
  readonly #hashes: Uint32Array;

  constructor(keys: KeySpace, roster: Roster) {
    super(keys.family, roster);
    this.#keys = keys;
    this.#roster = roster;
    this.#hashes = keys.hashNames(roster.names);
    Object.freeze(this);
  }

  project<T>(value: (node: string) => T): Locator<T> {
    return new RankedLocator(
      this.#keys,
      this.#roster,
      (key, count) => this.#rank(key, count),
      value,
    );
  }

  /** Rebuilds from scratch, since hashing a name takes at most 0.1 µs. */
  protected override derive(roster: Roster): Placement {
    return new Rendezvous(this.#keys, roster);
  }

  #rank(key: LookupKey, count: number): ArrayLike<number> {
    const { kernel } = this.#keys;
    const hashes = this.#hashes;
    const nodes = hashes.length / 2;
    const high = this.#keys.high(key);
    const low = kernel.words[0]!;
    if (this.#roster.weighted) {
      const out = kernel.load(hashes, nodes * 8);
      kernel.run.scores(high, low, RESIDENT, nodes, out);
      return rankWeighted(kernel.memory, { at: out / 4, count, roster: this.#roster });
    }
    const best = kernel.load(hashes, count * 12);
    kernel.run.rank(high, low, RESIDENT, nodes, count, best);
    const at = best / 4 + count * 2;
    const ranks: number[] = []; // a view of the memory would cost more than the ranking of ten nodes
    for (let i = at; i < at + count; i++) ranks.push(kernel.memory[i]!);
    return ranks;
  }
}
