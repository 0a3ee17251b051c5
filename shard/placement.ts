import type { HashFamily } from "./hash/family.ts";
import type { Key } from "./key.ts";
import type { Node } from "./node.ts";

/** Options of one lookup. */
export interface LookupOptions {
  /**
   * Whether to spread the owners over zones: first the best node of each zone, in the order of preference, then each zone's
   * second, and so on. The first owner stays the same. @default {false}
   */
  readonly spreadZones?: boolean;
  /**
   * Whether fewer owners will do: all there are, if those are fewer than `count`, and an empty list if there is none. Otherwise that is
   * a {@link NotEnoughNodesError}. @default {false}
   */
  readonly atMost?: boolean;
}

/** Looks up a key's owners as caller-defined values instead of names. */
export interface Locator<T> {
  /**
   * The owners of a key, the first owner first.
   *
   * @param key The key, or a string that is hashed with the placement's family.
   * @param count How many distinct owners, a non-negative integer.
   * @param options How they are chosen.
   * @returns A frozen list of exactly `count` values, or fewer by `atMost`; lists may be shared between calls.
   * @throws {NotEnoughNodesError} If there are fewer nodes than `count`, without `atMost`.
   * @throws {RangeError} If `count` is negative or fractional, or `key` does not fit in 64 bits.
   */
  lookup(key: Key | string, count: number, options?: LookupOptions): readonly T[];
}

/**
 * An immutable mapping of keys to nodes. The same algorithm and node set give the same owners,
 * regardless of the order in which nodes were listed, added or removed.
 */
export interface Placement {
  /** The hash family that strings and node names go through. */
  readonly hash: HashFamily;
  /** Names of the nodes, sorted bytewise. Frozen. */
  readonly nodes: readonly string[];
  /**
   * Describes a setting that moves more keys than necessary on membership changes, and its remedy;
   * otherwise absent.
   */
  readonly warning?: string | undefined;
  /**
   * The names of the owners of a key, the first owner first.
   *
   * @param key The key, or a string that is hashed with the placement's family.
   * @param count How many distinct owners, a non-negative integer.
   * @param options How they are chosen.
   * @returns A frozen list of exactly `count` names, or fewer by `atMost`; lists may be shared between calls.
   * @throws {NotEnoughNodesError} If there are fewer nodes than `count`, without `atMost`.
   * @throws {RangeError} If `count` is negative or fractional, or `key` does not fit in 64 bits.
   */
  owners(key: Key | string, count: number, options?: LookupOptions): readonly string[];
  /** The same placement with one node more; one of the same name is replaced. */
  with(node: Node): Placement;
  /** The same placement without the node of that name; itself if there is none. */
  without(name: string): Placement;
  /** The placement of exactly these nodes, reusing what this one knows; itself if nothing changed. */
  update(nodes: Iterable<Node>): Placement;
  /**
   * The same owners as values of the caller's, such as addresses or connections.
   *
   * @param value Gives the value of a node; called once for each node, now.
   */
  project<T>(value: (node: string) => T): Locator<T>;
}

/** A way to place keys on nodes. Immutable; holds settings only, no nodes. */
export interface Algorithm<P extends Placement = Placement> {
  /** The algorithm's name. */
  readonly name: string;
  /**
   * Places keys on nodes.
   *
   * @param nodes The nodes, in any order; of two with one name the later counts.
   * @returns The placement.
   * @throws {RangeError} If a weight is out of range or not supported.
   */
  place(nodes: Iterable<Node>): P;
}
