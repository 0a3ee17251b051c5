import type { ClusterClient } from "../../../client/client.ts";
import type { Cluster } from "../../../cluster.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { SET_PREFIX } from "../../../store/core/keys.ts";
import { assertNoExtra, assertSelectors } from "../../../store/selectors.ts";
import { ACTION } from "../calls.ts";
import type { Bounds, Row } from "../core/commands.ts";
import {
  checkedCount,
  checkedItems,
  checkedName,
  checkOptions,
  Handle,
  invalid,
  NO_OPTIONS,
  SIGNAL,
} from "./handle.ts";
import type { CollectionOptions, ScoreBounds, ScoredItem, Sets } from "./types.ts";

const ADD_OPTIONS = ["score", "ttlMs", "id", "signal"];
const SIZE_OPTIONS = ["min", "max", "signal"];
const RANGE_OPTIONS = ["min", "max", "after", "limit", "reverse", "signal"];

/**
 * The sets of one name, each under its own key. An item is a string with a score, by which the set is
 * ordered. Every call but `removeRange` is atomic and linearizable, and the calls of a key keep their
 * order. A name refers to the same sets on every member and client.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { sets } from "@ck/cluster/collections";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const seen = sets(cluster, "seen");
 * await seen.add("lobby", ["ada", "bob"], { score: 100 });
 * await seen.add("lobby", ["ada"], { score: 200 });
 *
 * assertEquals(await seen.removeRange("lobby", { max: 150 }), 1);
 * assertEquals(await seen.range("lobby"), [{ item: "ada", score: 200 }]);
 * ```
 *
 * @param host A member, or a client that has the secret.
 * @param name 1 to 128 characters. Lists and stores of the same name are separate.
 * @throws {TypeError | RangeError} When an argument is wrong.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function sets(
  host: Cluster | ClusterClient,
  name: string,
  options?: CollectionOptions,
): Sets {
  const handle = new Handle(host, SET_PREFIX, name, options);
  const read = <T>(
    key: string,
    item: string,
    options: CallOptions,
    decode: (text: string) => T,
  ) => {
    checkOptions(options, SIGNAL);
    return handle.run(key, { type: "score", item: checkedItem(item) }, options, decode);
  };
  const methods: Sets = {
    ...handle.commonMethods,
    async size(key, options = NO_OPTIONS) {
      checkOptions(options, SIZE_OPTIONS);
      const bounds = boundsOf(options);
      const type = (bounds.min ?? bounds.max) === undefined ? "size" : "count";
      return await handle.run(key, { type, ...bounds }, options, Number);
    },
    async add(key, items, options = NO_OPTIONS) {
      checkOptions(options, ADD_OPTIONS);
      const command = {
        type: "add",
        items: checkedItems(items, checkedItem),
        score: checkedScore(options.score === undefined ? 0 : options.score),
        ttlMs: handle.ttlOf(options),
      } as const;
      return await handle.run(key, command, options, Number);
    },
    async remove(key, items, options = NO_OPTIONS) {
      checkOptions(options, SIGNAL);
      const command = {
        type: "remove",
        items: checkedItems(items, checkedItem),
      } as const;
      return await handle.run(key, command, options, Number);
    },
    async removeRange(key, bounds, ...extra: unknown[]) {
      assertSelectors(ACTION, bounds, ["min", "max"]);
      assertNoExtra(ACTION, extra, "removeRange(key, { min, max })");
      return await handle.run(key, { type: "removeRange", ...boundsOf(bounds) }, bounds, Number);
    },
    has: async (key, item, options = NO_OPTIONS) => await read(key, item, options, Boolean),
    score: async (key, item, options = NO_OPTIONS) =>
      await read(key, item, options, (text) => text === "" ? undefined : Number(text)),
    async range(key, options = NO_OPTIONS) {
      checkOptions(options, RANGE_OPTIONS);
      const { after, limit = Infinity, reverse } = options;
      const command = {
        type: "range",
        ...boundsOf(options),
        after: after === undefined ? undefined : rowOf(after),
        limit: checkedCount("limit", limit),
        reverse,
      } as const;
      return await handle.run(key, command, options, decodeRows);
    },
    async take(key, count, options = NO_OPTIONS) {
      assertSelectors(ACTION, options, ["max"], ["id", "signal"]);
      const { min, max } = boundsOf(options);
      const checked = checkedCount("count", count);
      const command = { type: "take", count: min === undefined ? checked : 0, max } as const;
      return await handle.run(key, command, options, decodeRows);
    },
  };
  const positions = { add: 2, remove: 2, removeRange: 1, has: 2, score: 2, range: 1, take: 2 };
  return handle.finish(methods, positions);
}

function checkedItem(item: unknown): string {
  return checkedName("an item of a set", item);
}

function checkedScore(score: unknown): number {
  if (typeof score !== "number") invalid("a score must be a number", score);
  return Number.isFinite(score) ? score : invalid("a score must be finite", score, RangeError);
}

function rowOf(after: ScoredItem): Row {
  if (typeof after?.item !== "string") {
    invalid("'after' must be a row, as in { item, score }", after);
  }
  return [checkedItem(after.item), checkedScore(after.score)];
}

/** JSON has no infinite numbers, so a range that one of them leaves empty gets other bounds that do. */
function boundsOf({ min = -Infinity, max = Infinity }: ScoreBounds): Bounds {
  for (const [name, bound] of [["min", min], ["max", max]] as const) {
    if (typeof bound !== "number" || Number.isNaN(bound)) {
      invalid(`'${name}' must be a number`, bound);
    }
  }
  if (min === Infinity || max === -Infinity) return { min: 1, max: 0 };
  return { min: min === -Infinity ? undefined : min, max: max === Infinity ? undefined : max };
}

function decodeRows(result: string): ScoredItem[] {
  const rows: readonly Row[] = result === "" ? [] : JSON.parse(result);
  return rows.map(([item, score]) => Object.freeze({ item, score }));
}
