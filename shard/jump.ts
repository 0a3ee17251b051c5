import { RosterPlacement } from "./internal/_base.ts";
import { compareNumbered } from "../kit/pure/names.ts";
import { misuse, withDefaults } from "../kit/pure/options.ts";
import { KeySpace } from "./internal/_key_space.ts";
import { RankedLocator } from "./internal/_ranked.ts";
import { Roster } from "./internal/_roster.ts";
import type { LookupKey } from "./key.ts";
import type { Node } from "./node.ts";
import type { Algorithm, Locator, Placement } from "./placement.ts";
import { xxh64 } from "./hash/xxh64.ts";
import type { HashOptions } from "./rendezvous.ts";

/** Settings of jump hashing. */
export interface JumpOptions extends HashOptions {
  /**
   * The sort order that numbers the nodes: with `bytes`, `app-10` sorts between `app-1` and
   * `app-2`; with `natural`, it follows `app-9`. All members must use the same order, and changing
   * it moves most keys.
   *
   * @default {"bytes"}
   */
  readonly order?: "bytes" | "natural";
}

/**
 * Jump consistent hash (Lamping and Veach 2014): no table, perfect balance, and O(log nodes)
 * lookups.
 *
 * Nodes are numbered in name order. Movement is minimal only when nodes are added or removed at the
 * **end** of that order, since any other change renumbers the later nodes. Numbered names therefore
 * need `order: "natural"` or leading zeros (`shard-000`); otherwise the placement has a `warning`.
 * Further owners come from keys derived by xorshift64*, skipping duplicates. After many duplicates
 * the remaining nodes follow in order.
 *
 * @example Usage
 * ```ts
 * import { jump } from "@ck/cluster/shard";
 * import { assert } from "@std/assert";
 *
 * const names = Array.from({ length: 10 }, (_, i) => `shard-${i}`);
 * const before = jump({ order: "natural" }).place(names);
 * const after = before.with("shard-10");
 * const [was] = before.owners("user:42", 1);
 * const [is] = after.owners("user:42", 1);
 *
 * assert(is === was || is === "shard-10");
 * ```
 *
 * @param options Settings.
 * @returns The algorithm. Its `place` throws a `RangeError` for weights other than 1.
 * @throws {TypeError} If an option is unknown, or `hash` or `order` is invalid.
 */
export function jump(options: JumpOptions = {}): Algorithm {
  const action = "create jump hashing";
  const { hash, order } = withDefaults<Required<JumpOptions>>(action, options, {
    hash: xxh64,
    order: "bytes",
  });
  if (order !== "bytes" && order !== "natural") {
    throw new TypeError(misuse(action, "'order' must be bytes or natural", order));
  }
  const keys = new KeySpace(hash);
  return Object.freeze({
    name: "jump",
    place: (nodes: Iterable<Node>): Placement =>
      new Jump(keys, new Roster(nodes), order === "natural"),
  });
}

class Jump extends RosterPlacement {
  readonly #keys: KeySpace;
  readonly #roster: Roster;
  /** Maps buckets to roster indexes, if the orders differ. */
  readonly #buckets: readonly number[] | undefined;

  constructor(keys: KeySpace, roster: Roster, natural: boolean) {
    super(keys.family, roster);
    roster.assertUnweighted("jump");
    this.#keys = keys;
    this.#roster = roster;
    const { names } = roster;
    this.#buckets = natural
      ? [...names.keys()].sort((a, b) => compareNumbered(names[a]!, names[b]!))
      : undefined;
    Object.freeze(this);
  }

  get warning(): string | undefined {
    const { nodes } = this;
    const at = nodes.findIndex((name, i) => i > 0 && compareNumbered(nodes[i - 1]!, name) > 0);
    if (at === -1 || this.#buckets !== undefined) return undefined;
    return `${nodes[at - 1]} comes before ${nodes[at]}, so most keys move with a node: ` +
      `all members need jump({ order: "natural" })`;
  }

  project<T>(value: (node: string) => T): Locator<T> {
    return new RankedLocator(
      this.#keys,
      this.#roster,
      (key, count) => this.#rank(key, count),
      value,
    );
  }

  protected override derive(roster: Roster): Placement {
    return new Jump(this.#keys, roster, this.#buckets !== undefined);
  }

  #rank(key: LookupKey, count: number): number[] {
    const { kernel } = this.#keys;
    const nodes = this.nodes.length;
    let high = this.#keys.high(key);
    let low = kernel.words[0]!;
    const found = new Set([kernel.run.jump(high, low, nodes)]);
    for (let left = 8 + 4 * count; found.size < count && left > 0; left--) {
      // The constant avoids xorshift's fixed point at key 0.
      high = kernel.run.derive(high ^ 0x9e3779b9, low) >>> 0;
      low = kernel.words[0]!;
      found.add(kernel.run.jump(high, low, nodes));
    }
    for (let node = 0; found.size < count; node++) found.add(node);
    const buckets = this.#buckets;
    return buckets === undefined ? [...found] : Array.from(found, (bucket) => buckets[bucket]!);
  }
}
