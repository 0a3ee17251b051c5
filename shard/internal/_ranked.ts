import { type KeySpace, ownerCount } from "./_key_space.ts";
import { type Roster, spread } from "./_roster.ts";
import type { LookupKey } from "../key.ts";
import type { Locator, LookupOptions } from "../placement.ts";

/**
 * Returns the roster indexes of a key's top `count` nodes, best first. `count` is 1 to the number
 * of nodes.
 */
export type Rank = (key: LookupKey, count: number) => ArrayLike<number>;

/** Lookups for algorithms that rank the nodes per key. */
export class RankedLocator<T> implements Locator<T> {
  readonly #keys: KeySpace;
  readonly #roster: Roster;
  readonly #rank: Rank;
  readonly #values: readonly T[];

  constructor(keys: KeySpace, roster: Roster, rank: Rank, value: (node: string) => T) {
    this.#keys = keys;
    this.#roster = roster;
    this.#rank = rank;
    this.#values = roster.names.map((name) => value(name));
  }

  lookup(key: LookupKey, wanted: number, options?: LookupOptions): readonly T[] {
    const values = this.#values;
    const count = ownerCount(wanted, values.length, options);
    if (count === 0) {
      this.#keys.high(key); // Validates the key regardless of the count.
      return Object.freeze([]);
    }
    if (options?.spreadZones === true) return this.#spread(key, count);
    const ranks = this.#rank(key, count);
    const list: T[] = [];
    for (let i = 0; i < count; i++) list.push(values[ranks[i]!]!);
    return Object.freeze(list);
  }

  #spread(key: LookupKey, count: number): readonly T[] {
    const ranks = Array.from(this.#rank(key, this.#values.length));
    let i = 0;
    const chosen = spread(() => ranks[i++]!, count, this.#roster);
    return Object.freeze(chosen.map((rank) => this.#values[rank]!));
  }
}
