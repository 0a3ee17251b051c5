/**
 * A backend for BullMQ 6, which keeps its queues in the cluster instead of Redis.
 *
 * @module
 */
import type { BackendFactory as LibraryFactory } from "bullmq";
import { redeclareInProcess } from "../cluster/member/handles/redeclarations.ts";
import type { AdapterHost } from "./_host.ts";
import { Backend } from "../cluster/services/bullmq/api/backend.ts";
import { Channels } from "../cluster/services/bullmq/api/connection.ts";
import { assertSupportedVersion } from "../cluster/services/bullmq/api/errors.ts";
import { linkTo } from "../cluster/services/bullmq/api/link.ts";
import { assertNoOptions } from "../kit/pure/arguments.ts";

export {
  copyFromRedis,
  type CopyOptions,
  type CopyReport,
} from "../cluster/services/bullmq/api/copy.ts";
export type { AdapterHost };

/** The same as {@link AdapterHost}. */
export type BullmqHost = AdapterHost;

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
 * @param host A member, a client, a promise or a function: see {@link AdapterHost}. Close it after
 * the workers and queues. Creating a `Worker` or `QueueEvents` is a use, and creating a `Queue` is not.
 * @throws {Error} When the installed BullMQ is older than 6.
 * @throws {TypeError} When `host` is none of these.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function bullmqBackend(host: BullmqHost): BackendFactory {
  assertNoOptions("create a BullMQ backend", arguments[1]);
  assertSupportedVersion();
  const channels = new Channels(linkTo(host), typeof host === "function");
  // BullMQ calls the factory as a method of the object under construction.
  return function (this: { close?(): Promise<void> } | undefined, name, opts, role) {
    const backend = new Backend(channels, { name, opts, role });
    const kind = role?.withBlockingConnection ? "worker" : role?.blocking && "listener";
    if (kind) {
      const onReload = redeclareInProcess(`BullMQ ${kind} ${backend.qualifiedName}`);
      onReload(() => this?.close?.().catch(() => {})); // its member may have closed
    }
    return backend;
  };
}
