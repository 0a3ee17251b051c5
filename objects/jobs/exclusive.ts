import type { Cluster } from "../../cluster/cluster.ts";
import type { Held } from "../../coordination/leaderships.ts";
import type { CallOptions } from "../../kit/calls.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { assertFunction, assertName, consensusInternals } from "./access.ts";
import { jobServiceOf } from "../../jobs/job_service.ts";

const ACTION = "take a lock";

/**
 * Runs `work` while nobody else in the cluster runs work of this name. First come, first served. The lock ends when `work` does, or when this
 * member loses its lease: then `lock.signal` aborts and a warning is logged. It is not reentrant: a nested call waits forever,
 * with a warning after 5 s. `work` runs in the async context of the caller. `close()` waits for work in progress.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { exclusive } from "@ck/cluster/objects";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using cluster = await Cluster.join({ coordination });
 * const steps: string[] = [];
 * await Promise.all(["a", "b"].map((who) =>
 *   exclusive(cluster, "migration", async () => {
 *     steps.push(`${who} begins`);
 *     steps.push(await Promise.resolve(`${who} ends`));
 *   })
 * ));
 *
 * assertEquals(steps, ["a begins", "a ends", "b begins", "b ends"]);
 * ```
 *
 * @param name 1 to 512 characters.
 * @param options `signal` ends the waiting, not work that has begun.
 * @returns What `work` returns; rejects with what it throws.
 * @throws {ClusterError} `work` did not run. `noMajority`: no place in the queue was stored for 30 s. `overloaded`: 10,000 calls of this
 * member wait. `full`: a member is at its storage limit. `noAgreement` with `gossip()`.
 * @throws {TypeError} When an argument is wrong.
 */
export async function exclusive<R>(
  cluster: Cluster,
  name: string,
  work: (lock: Held) => R,
  options: CallOptions = {},
): Promise<Awaited<R>> {
  const { running, waiting } = consensusInternals(cluster, ACTION);
  assertName(ACTION, name);
  assertFunction(ACTION, "work", work);
  assertKnown(ACTION, options, ["signal"]);
  const service = jobServiceOf(running(ACTION));
  const lock = await waiting(service.lock(cluster.partition(name), name, options.signal));
  try {
    return await work(lock.held);
  } finally {
    lock.release();
  }
}
