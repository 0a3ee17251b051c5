import { assertFamily, KeySpace } from "./internal/_key_space.ts";
import { assertInteger, withDefaults } from "../kit/pure/options.ts";
import { Ring, type RingPlacement } from "./internal/_ring.ts";
import { Roster } from "./internal/_roster.ts";
import type { HashFamily } from "./hash/family.ts";
import { xxh64 } from "./hash/xxh64.ts";
import type { Node } from "./node.ts";
import type { Algorithm } from "./placement.ts";

export type { RingPlacement };

/** Settings of a ring. */
export interface RingOptions {
  /**
   * Tokens of a node of weight 1. The spread of loads falls with 1/√tokens (512: about ±4.4 % standard deviation), memory and
   * rebuild time grow with tokens. 1 … 65,536; all members must use the same. @default {512}
   */
  readonly tokens?: number;
  /** Hash family; all members must use the same. @default {xxh64} */
  readonly hash?: HashFamily;
  /**
   * Maximum owner lists cached per placement (or projection), each about 88 bytes for three owners. Beyond it lookups make a new
   * list each time, which costs about 0.1 µs. 1 … 1,048,576. @default {65_536}
   */
  readonly cachedLists?: number;
}

/** The default ring settings. */
export const ringDefaults: Required<RingOptions> = {
  tokens: 512,
  hash: xxh64,
  cachedLists: 65_536,
};

/**
 * Consistent hashing on a token ring (Karger et al. 1997), compatible with ckit. Each node owns the
 * key ranges that end at its tokens. Further owners are the next distinct nodes.
 *
 * A lookup takes constant time on average. A derived placement generates tokens only for new nodes,
 * and merges or filters the rest. When a node joins or leaves, only the keys in its ranges move.
 *
 * @example Usage
 * ```ts
 * import { ring } from "@ck/cluster/shard";
 * import { assertEquals } from "@std/assert";
 *
 * const before = ring({ tokens: 128 }).place(["a", "b", "c"]);
 * const owners = before.owners("user:42", 3);
 * const after = before.without(owners[0]!);
 *
 * assertEquals(after.owners("user:42", 2), owners.slice(1)); // the next owner takes over
 * assertEquals(before.nodes, ["a", "b", "c"]); // the original is unchanged
 * ```
 *
 * @param options Settings.
 * @returns The algorithm.
 * @throws {TypeError} If an option is unknown, or `hash` is not a hash family.
 * @throws {RangeError} If a setting is out of range.
 */
export function ring(options: RingOptions = {}): Algorithm<RingPlacement> {
  const action = "create a ring";
  const { tokens, hash, cachedLists } = withDefaults(action, options, ringDefaults);
  assertInteger(action, "tokens", tokens, 65_536);
  assertInteger(action, "cachedLists", cachedLists, 1_048_576);
  assertFamily(hash);
  let keys: KeySpace | undefined; // Created lazily, since a key space uses 5 MB.
  return Object.freeze({
    name: "ring",
    place(nodes: Iterable<Node>): RingPlacement {
      keys ??= new KeySpace(hash);
      return Ring.build({ tokens, cachedLists, keys }, new Roster(nodes));
    },
  });
}
