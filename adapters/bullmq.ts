/**
 * A backend for BullMQ 6, which keeps its queues in the cluster instead of Redis.
 *
 * @module
 */
import type { BackendFactory as LibraryFactory } from "bullmq";
import { Backend } from "./bullmq/api/backend.ts";
import { Channels } from "./bullmq/api/connection.ts";
import { type BullmqHost, linkTo } from "./bullmq/api/link.ts";

export type { BullmqHost };

/**
 * The type of `bullmq`, which is documented there.
 *
 * @internal
 */
type BackendFactory = LibraryFactory;

/**
 * Creates the factory for BullMQ's `setDefaultBackendFactory`, or for the last argument of its
 * constructors. BullMQ's `connection` option is then ignored, though a `Worker` still requires one.
 *
 * During an outage, workers and listeners wait. Other calls reject after 30 to 60 s with a `ClusterError`,
 * as do adds on a member whose memory budget is full.
 *
 * @example Usage
 * ```ts
 * import { Cluster } from "@ck/cluster";
 * import { bullmqBackend } from "@ck/cluster/adapters/bullmq";
 * import { assertEquals } from "@std/assert";
 * import { Queue, QueueEvents, setDefaultBackendFactory, Worker } from "bullmq";
 *
 * await using cluster = await Cluster.join({ listen: "127.0.0.1:0" });
 * setDefaultBackendFactory(bullmqBackend(cluster));
 *
 * const [queue, events] = [new Queue("squares"), new QueueEvents("squares")];
 * const worker = new Worker("squares", async ({ data }) => data ** 2, { connection: {} });
 * const job = await queue.add("square", 7, { removeOnComplete: 1_000 });
 * assertEquals(await job.waitUntilFinished(events), 49);
 * await Promise.all([worker.close(), events.close(), queue.close()]);
 * ```
 *
 * @param host A member, a client that has the secret, or the promise of either. Close it after the
 * workers and queues.
 * @throws {TypeError} When `host` is none of these.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function bullmqBackend(host: BullmqHost): BackendFactory {
  const channels = new Channels(linkTo(host));
  return (name, opts, role) => new Backend(channels, { name, opts, role });
}
