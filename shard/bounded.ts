import { RosterPlacement } from "./internal/_base.ts";
import { misuse, withDefaults } from "../kit/pure/options.ts";
import { compareNames } from "../kit/pure/names.ts";
import { Roster } from "./internal/_roster.ts";
import { NotEnoughNodesError } from "./errors.ts";
import { type Key, type LookupKey, stringKey } from "./key.ts";
import type { Node } from "./node.ts";
import type { Algorithm, Locator, Placement } from "./placement.ts";
import { ring, ringDefaults, type RingOptions, type RingPlacement } from "./ring.ts";

/** Settings of consistent hashing with bounded loads. */
export interface BoundedOptions extends RingOptions {
  /**
   * Maximum load relative to a node's fair share: of m keys, a node of weight w among weights W takes at most
   * ⌈loadFactor · m · w / W⌉. Nearer to 1 is more even, but each change then moves more keys (O(1/ε²) for a factor of 1 + ε) and a lookup tries
   * more nodes. Above 1, at most 1,000. @default {1.25}
   */
  readonly loadFactor?: number;
  /** Maximum keys per node, by name, regardless of its share; non-negative integers. @default {new Map()} */
  readonly caps?: ReadonlyMap<string, number>;
}

/** The node chosen for one key. */
export interface Choice {
  /** Name of the node. */
  readonly node: string;
  /** Whether every node was full, so the least loaded one exceeds its bound. */
  readonly relaxed: boolean;
  /** The bound of that node, in keys. */
  readonly bound: number;
}

/** The assignment of a set of keys to nodes. */
export interface Assignment<K = Key | string> {
  /** The node of each key; a key given twice counts once. */
  readonly owners: ReadonlyMap<K, string>;
  /** The number of keys on each node, including idle nodes. */
  readonly loads: ReadonlyMap<string, number>;
  /** Bound of each node, in keys. */
  readonly bounds: ReadonlyMap<string, number>;
  /**
   * Keys assigned beyond a node's bound because all were full. Frozen; empty unless `caps` are too
   * low.
   */
  readonly relaxed: readonly K[];
}

/** A ring whose nodes take no more than their bound. */
export interface BoundedPlacement extends Placement {
  /** See {@link Placement.with}. */
  with(node: Node): BoundedPlacement;
  /** See {@link Placement.without}. */
  without(name: string): BoundedPlacement;
  /** See {@link Placement.update}. */
  update(nodes: Iterable<Node>): BoundedPlacement;
  /**
   * Chooses the first node on the ring with spare capacity for a new key. If all are full, it
   * chooses the lowest load per weight and sets `relaxed`.
   *
   * @param key The new key.
   * @param loads The current number of keys per node. Missing nodes count as 0.
   * @returns The choice, frozen.
   * @throws {NotEnoughNodesError} If there is no node.
   * @throws {RangeError} If the load of a node is negative or not a number.
   */
  choose(key: LookupKey, loads: ReadonlyMap<string, number>): Choice;
  /**
   * Assigns a set of keys. The result depends on the set only, not on the order of the keys.
   *
   * @param keys The keys.
   * @returns The assignment.
   * @throws {NotEnoughNodesError} If there are keys but no node.
   */
  assign(keys: Iterable<Key | string>): Assignment;
  /** Assigns a set of keys that includes safe integers. */
  assign(keys: Iterable<LookupKey>): Assignment<LookupKey>;
}

/**
 * Consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam 2018): a ring on which
 * keys skip full nodes. The caller tracks and passes in the loads; placements are immutable.
 *
 * `owners` ignores loads and returns the order in which nodes are tried, the same as `ring`.
 *
 * @example Usage
 * ```ts
 * import { bounded } from "@ck/cluster/shard";
 * import { assert, assertEquals } from "@std/assert";
 *
 * const placement = bounded({ loadFactor: 1.1 }).place(["a", "b", "c"]);
 * const { loads, relaxed } = placement.assign(Array.from({ length: 300 }, (_, i) => `job:${i}`));
 *
 * assert([...loads.values()].every((load) => load <= 110));
 * assertEquals(relaxed, []);
 * ```
 *
 * @param options Settings.
 * @returns The algorithm.
 * @throws {TypeError} If an option is unknown, or one is of the wrong kind.
 * @throws {RangeError} If a setting is out of range.
 */
export function bounded(options: BoundedOptions = {}): Algorithm<BoundedPlacement> {
  const { loadFactor, caps, ...settings } = withDefaults("bound loads", options, {
    loadFactor: 1.25,
    caps: new Map<string, number>() as ReadonlyMap<string, number>,
    ...ringDefaults,
  });
  if (!(typeof loadFactor === "number" && loadFactor > 1 && loadFactor <= 1_000)) {
    throw new RangeError(
      misuse("bound loads", "'loadFactor' must be above 1 and at most 1000", loadFactor),
    );
  }
  if (!(caps instanceof Map)) {
    throw new TypeError(
      misuse("bound loads", "'caps' must be a Map", caps),
    );
  }
  for (const cap of caps.values()) {
    if (!Number.isInteger(cap) || cap < 0) {
      throw new RangeError(
        misuse("bound loads", "each of 'caps' must be a non-negative integer", cap),
      );
    }
  }
  const limits = { loadFactor, caps: new Map(caps) };
  const base = ring(settings);
  return Object.freeze({
    name: "bounded",
    place(nodes: Iterable<Node>): BoundedPlacement {
      const roster = new Roster(nodes);
      return new Bounded(base.place(roster.specs.values()), roster, limits);
    },
  });
}

interface Limits {
  readonly loadFactor: number;
  readonly caps: ReadonlyMap<string, number>;
}

/** Breaks hash ties: bigints, then numbers, then strings bytewise. */
function compareKeys(a: LookupKey, b: LookupKey): number {
  if (typeof a === "string" && typeof b === "string") return compareNames(a, b);
  return typeof a < typeof b ? -1 : 1;
}

class Bounded extends RosterPlacement<BoundedPlacement> implements BoundedPlacement {
  readonly #ring: RingPlacement;
  readonly #roster: Roster;
  readonly #limits: Limits;
  readonly #totalWeight: number;

  constructor(base: RingPlacement, roster: Roster, limits: Limits) {
    super(base.hash, roster);
    this.#ring = base;
    this.#roster = roster;
    this.#limits = limits;
    let total = 0;
    for (const name of roster.names) total += this.#weight(name);
    this.#totalWeight = total;
    Object.freeze(this);
  }

  project<T>(value: (node: string) => T): Locator<T> {
    return this.#ring.project(value);
  }

  choose(key: LookupKey, loads: ReadonlyMap<string, number>): Choice {
    let keys = 1;
    for (const name of this.nodes) {
      const load = loads.get(name) ?? 0;
      if (!(load >= 0)) {
        throw new RangeError(
          misuse("choose a node", "each of 'loads' must not be negative", load),
        );
      }
      keys += load;
    }
    return Object.freeze(this.#choose(key, loads, keys));
  }

  assign<K extends LookupKey>(keys: Iterable<K>): Assignment<K> {
    const unique = [...new Set(keys)];
    const bounds = new Map(this.nodes.map((name) => [name, this.#bound(name, unique.length)]));
    const loads = new Map(this.nodes.map((name) => [name, 0]));
    const owners = new Map<K, string>();
    const relaxed: K[] = [];
    const ordered = unique
      .map((key) => ({ key, at: typeof key === "bigint" ? key : stringKey(`${key}`) }))
      .sort((a, b) => a.at < b.at ? -1 : a.at > b.at ? 1 : compareKeys(a.key, b.key));
    for (const { key } of ordered) {
      const choice = this.#choose(key, loads, unique.length);
      owners.set(key, choice.node);
      loads.set(choice.node, loads.get(choice.node)! + 1);
      if (choice.relaxed) relaxed.push(key);
    }
    return Object.freeze({ owners, loads, bounds, relaxed: Object.freeze(relaxed) });
  }

  protected override derive(roster: Roster): BoundedPlacement {
    return new Bounded(this.#ring.update(roster.specs.values()), roster, this.#limits);
  }

  #choose(key: LookupKey, loads: ReadonlyMap<string, number>, keys: number): Choice {
    const have = this.nodes.length;
    if (have === 0) throw new NotEnoughNodesError(1, 0);
    // Most keys fit on one of their first owners, so fetch candidates in doubling batches.
    for (let tried = 0, count = 1; tried < have; tried = count, count = Math.min(have, 2 * count)) {
      const owners = this.#ring.owners(key, count);
      for (let i = tried; i < count; i++) {
        const node = owners[i]!;
        const bound = this.#bound(node, keys);
        if ((loads.get(node) ?? 0) < bound) return { node, relaxed: false, bound };
      }
    }
    const order = this.#ring.owners(key, have);
    let node = order[0]!;
    let minLoad = Infinity;
    for (const name of order) {
      const load = (loads.get(name) ?? 0) / this.#weight(name);
      if (load < minLoad) {
        minLoad = load;
        node = name;
      }
    }
    return { node, relaxed: true, bound: this.#bound(node, keys) };
  }

  #weight(name: string): number {
    return this.#roster.specs.get(name)!.weight ?? 1;
  }

  #bound(name: string, keys: number): number {
    const { loadFactor, caps } = this.#limits;
    const share = Math.ceil(loadFactor * keys * this.#weight(name) / this.#totalWeight);
    return Math.min(share, caps.get(name) ?? Infinity);
  }
}
