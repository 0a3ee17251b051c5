import type { Cluster } from "../../../cluster.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import { assertFunction } from "../../../../kit/pure/arguments.ts";
import { declare } from "./access.ts";
import { assertNoOptions } from "../../../../kit/pure/arguments.ts";

const ACTION = "declare a singleton";

/**
 * Keeps a singleton running on one member at a time: on the leader of its name if that has declared it, else on another member that has. The singleton is
 * this member's until `lead.signal` aborts; `task` may return at once, or work until then. The next member begins when its promise has settled,
 * or this member's lease is over. What it throws is logged, and it is restarted after 1 s. May be called before the member starts.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { elect } from "@ck/cluster/jobs";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using cluster = await Cluster.join({ coordination });
 * let polls = false;
 * using _singleton = elect(cluster, "poller", ({ signal }) => {
 *   polls = true;
 *   signal.addEventListener("abort", () => polls = false);
 * });
 * await coordination.advance(1_000);
 *
 * assertEquals(polls, true);
 * ```
 *
 * @param name The same on all members. 1 to 512 characters.
 * @returns A handle whose disposal stops the singleton and withdraws this member's candidacy.
 * @throws {TypeError} When an argument is wrong.
 * @throws {Error} When this member has a singleton of that name.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function elect(cluster: Cluster, name: string, task: (lead: Held) => unknown): Disposable {
  assertNoOptions("elect a singleton", arguments[3]);
  assertFunction(ACTION, "task", task);
  return declare(cluster, ACTION, { kind: "duty", name }, { run: (held) => task(held) });
}
