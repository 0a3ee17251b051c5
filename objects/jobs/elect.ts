import type { Cluster } from "../../cluster/cluster.ts";
import type { Held } from "../../coordination/leaderships.ts";
import { assertFunction, declare } from "./access.ts";

const ACTION = "stand for a duty";

/**
 * Keeps a duty running on one member at a time: on the leader of its name if that has declared it, else on another member that has. The duty is
 * this member's until `lead.signal` aborts; `duty` may return at once, or work until then. The next member begins when its promise has settled,
 * or this member's lease is over. What it throws is logged, and it is begun again after 1 s. May be called before the member starts.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { elect } from "@ck/cluster/objects";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using cluster = await Cluster.join({ coordination });
 * let polls = false;
 * using _duty = elect(cluster, "poller", ({ signal }) => {
 *   polls = true;
 *   signal.addEventListener("abort", () => polls = false);
 * });
 * await coordination.advance(1_000);
 *
 * assertEquals(polls, true);
 * ```
 *
 * @param name The same on all members. 1 to 512 characters.
 * @returns What gives the duty up, and takes this member out of the choice.
 * @throws {TypeError} When an argument is wrong.
 * @throws {Error} When this member has a duty of that name.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function elect(cluster: Cluster, name: string, duty: (lead: Held) => unknown): Disposable {
  assertFunction(ACTION, "duty", duty);
  return declare(cluster, ACTION, { kind: "duty", name }, { run: (held) => duty(held) });
}
