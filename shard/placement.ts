import type { HashFamily } from "./hash/family.ts";
import type { LookupKey } from "./key.ts";
import type { Node } from "./node.ts";

/** Options of one lookup. */
export interface LookupOptions {
  /**
   * Whether to spread the owners over zones: first the best node of each zone, in the order of preference, then each zone's
   * second, and so on. The first owner stays the same. @default {false}
   */
  readonly spreadZones?: boolean;
  /**
   * Whether to return all nodes, possibly none, when there are fewer than `count`, instead of
   * throwing {@link NotEnoughNodesError}.
   *
   * @default {false}
   */
  readonly atMost?: boolean;
}

/** Looks up a key's owners as caller-defined values instead of names. */
export interface Locator<T> {
  /**
   * Returns a key's owners in preference order.
   *
   * @param key A string, a safe integer or a ready hash; see {@link LookupKey}.
   * @param count The number of distinct owners, a non-negative integer.
   * @param options Lookup options.
   * @returns A frozen list of exactly `count` values, or fewer by `atMost`; lists may be shared between calls.
   * @throws {NotEnoughNodesError} If there are fewer nodes than `count`, without `atMost`.
   * @throws {RangeError} If `count` is negative or fractional, or `key` is a number that is not a safe integer or a bigint beyond 64 bits.
   */
  lookup(key: LookupKey, count: number, options?: LookupOptions): readonly T[];
}

/**
 * An immutable mapping of keys to nodes. The same algorithm and node set give the same owners,
 * regardless of the order in which nodes were listed, added or removed.
 */
export interface Placement {
  /** The hash family for string keys and node names. */
  readonly hash: HashFamily;
  /** Names of the nodes, sorted bytewise. Frozen. */
  readonly nodes: readonly string[];
  /**
   * Describes a setting that moves more keys than necessary on membership changes, and its remedy;
   * otherwise absent.
   */
  readonly warning?: string | undefined;
  /**
   * Returns the names of a key's owners in preference order.
   *
   * @param key A string, a safe integer or a ready hash; see {@link LookupKey}.
   * @param count The number of distinct owners, a non-negative integer.
   * @param options Lookup options.
   * @returns A frozen list of exactly `count` names, or fewer by `atMost`; lists may be shared between calls.
   * @throws {NotEnoughNodesError} If there are fewer nodes than `count`, without `atMost`.
   * @throws {RangeError} If `count` is negative or fractional, or `key` is a number that is not a safe integer or a bigint beyond 64 bits.
   */
  owners(key: LookupKey, count: number, options?: LookupOptions): readonly string[];
  /** Returns a placement with this node added, replacing any of the same name. */
  with(node: Node): Placement;
  /** Returns a placement without the named node, or this one if the node is absent. */
  without(name: string): Placement;
  /**
   * Derives a placement of exactly these nodes incrementally, or returns this one if nothing
   * changed.
   */
  update(nodes: Iterable<Node>): Placement;
  /**
   * Returns a locator that maps owners to caller-defined values, such as addresses or connections.
   *
   * @param value Returns a node's value. Called immediately, once per node.
   */
  project<T>(value: (node: string) => T): Locator<T>;
}

/** A placement algorithm. It is immutable and holds only settings. */
export interface Algorithm<P extends Placement = Placement> {
  /** The algorithm's name. */
  readonly name: string;
  /**
   * Places keys on nodes.
   *
   * @param nodes The nodes, in any order. For duplicate names, the last wins.
   * @returns The placement.
   * @throws {RangeError} If a weight is out of range or not supported.
   */
  place(nodes: Iterable<Node>): P;
}
