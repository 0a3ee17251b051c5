import type { ClusterClient } from "../../../client/client.ts";
import type { Cluster } from "../../../cluster.ts";
import { LIST_PREFIX } from "../../../store/core/keys.ts";
import { encoderOf } from "../../../store/large_values.ts";
import { assertNoExtra } from "../../../store/selectors.ts";
import { decodeValue } from "../../../store/values.ts";
import { ACTION } from "../calls.ts";
import { linesOf } from "../core/commands.ts";
import {
  checkedCount,
  checkedItems,
  checkedName,
  checkOptions,
  Handle,
  invalid,
  NO_OPTIONS,
} from "./handle.ts";
import type { CollectionOptions, IdOptions, Lists, ThroughOptions } from "./types.ts";

const PUSH_OPTIONS = ["maxLength", "ttlMs", "id", "signal"];
const RANGE_OPTIONS = ["start", "limit", "reverse", "signal"];
const PEEK_OPTIONS = ["limit", "signal"];
const ID_OPTIONS = ["id", "signal"];
const THROUGH_OPTIONS = ["through", "id", "signal"];

/**
 * The lists of one name, each under its own key. Every call is atomic and linearizable, and the calls
 * of a key keep their order. A name refers to the same lists on every member and client.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { lists } from "@ck/cluster/collections";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const inbox = lists<string>(cluster, "inbox");
 *
 * assertEquals(await inbox.push("ada", ["a", "b", "c"], { maxLength: 2 }), 2);
 * assertEquals(await inbox.range("ada"), ["b", "c"]);
 * assertEquals(await inbox.shift("ada", 1), ["b"]);
 *
 * const { items, through } = await inbox.peek("ada", { limit: 100 });
 * await inbox.push("ada", ["d"]);
 * assertEquals([items, await inbox.drop("ada", { through })], [["c"], 1]);
 * ```
 *
 * @param host A member, or a client that has the secret.
 * @param name 1 to 128 characters. Sets and stores of the same name are separate.
 * @throws {TypeError | RangeError} When an argument is wrong.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function lists<T = unknown>(
  host: Cluster | ClusterClient,
  name: string,
  options?: CollectionOptions,
): Lists<T> {
  const handle = new Handle(host, LIST_PREFIX, name, options);
  const encodeItem = encoderOf(`push to ${handle.subject}`, "an item");
  const encode = (item: T) =>
    item === undefined
      ? invalid("an item must not be undefined", item)
      : encodeItem(item, handle.context);
  // One parse of all items is much cheaper than one for each.
  const decode = (result: string) => [...decodeValue(`[${result.replaceAll("\n", ",")}]`) as T[]];
  const methods: Lists<T> = {
    ...handle.commonMethods,
    async push(key, items, options = NO_OPTIONS) {
      checkOptions(options, PUSH_OPTIONS);
      const { maxLength } = options;
      const command = {
        type: "push",
        items: checkedItems(items, encode),
        maxLength: maxLength === undefined ? undefined : checkedCount("maxLength", maxLength, 1),
        ttlMs: handle.ttlOf(options),
      } as const;
      return await handle.run(key, command, options, Number);
    },
    async shift(key, count, options = NO_OPTIONS) {
      checkOptions(options, ID_OPTIONS);
      const command = { type: "shift", count: checkedCount("count", count) } as const;
      return await handle.run(key, command, options, decode);
    },
    async range(key, options = NO_OPTIONS) {
      checkOptions(options, RANGE_OPTIONS);
      const { start = 0, limit = Infinity, reverse } = options;
      const command = {
        type: "slice",
        start: checkedCount("start", start),
        limit: checkedCount("limit", limit),
        reverse,
      } as const;
      return await handle.run(key, command, options, decode);
    },
    async peek(key, options = NO_OPTIONS) {
      checkOptions(options, PEEK_OPTIONS);
      const { limit = Infinity } = options;
      const command = { type: "peek", limit: checkedCount("limit", limit, 1) } as const;
      return await handle.run(key, command, options, (result) => {
        const [through] = linesOf(result, 1);
        return Object.freeze({
          items: decode(result.slice(through!.length + 1)),
          through: through!,
        });
      });
    },
    async drop(key: string, what: number | ThroughOptions, options: IdOptions = NO_OPTIONS) {
      checkOptions(options, ID_OPTIONS);
      const command = typeof what === "object"
        ? { type: "dropThrough", through: checkedThrough(what.through) } as const
        : { type: "drop", count: checkedCount("count", what) } as const;
      return await handle.run(key, command, options, Number);
    },
  };
  const all = handle.finish(methods, { push: 2, shift: 2, range: 1, peek: 1, drop: 2 }, ["push"]);
  // A timeout and an early call look for the signal at one position.
  const drop = async (key: string, what: number | ThroughOptions, ...extra: IdOptions[]) => {
    if (typeof what !== "object") return await all.drop(key, what, ...extra);
    checkOptions(what, THROUGH_OPTIONS);
    assertNoExtra(ACTION, extra, "drop(key, { through, signal })");
    const { through, ...options } = what;
    return await all.drop(key, { through } as never, options);
  };
  return Object.freeze({ ...all, drop });
}

function checkedThrough(through: unknown): string {
  return checkedName("'through', from the result of peek(),", through);
}
