import type { Cluster } from "../../../cluster.ts";
import type { ClusterClient } from "../../../client/client.ts";
import { isClient } from "../../../member/handles/is_client.ts";
import { internalsOf } from "../../../member/internals.ts";
import { queueClientOf, queuePolicyHandleOf } from "../caller/queue_calls.ts";
import type { QueueOptions } from "../caller/types.ts";
import { settingsOf, workerStarter } from "./handle.ts";
import type { Queue, TaskHandler, WorkOptions } from "./types.ts";

/**
 * A durable queue of tasks, spread over all partitions. A name refers to the same queue on every
 * member. Each task runs at least once, so make handlers safe to repeat.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { queue } from "@ck/cluster/messaging";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory();
 * await using cluster = await Cluster.join({ coordination });
 * const mail = queue<{ to: string }>(cluster, "mail");
 * const sent: string[] = [];
 * await using _worker = mail.work(({ data }) => void sent.push(data.to), { concurrency: 10 });
 *
 * await mail.add({ to: "ada@example.com" }, { delayMs: 60_000 });
 * assertEquals(await mail.stats(), { waiting: 0, delayed: 1, active: 0, failed: 0 });
 * await coordination.advance(61_000);
 * assertEquals(sent, ["ada@example.com"]);
 * ```
 *
 * @param cluster A member, or a client with the secret.
 * @param name 1 to 200 characters.
 * @param options The policy. Calls and workers of this member wait until it is in force.
 * @throws {TypeError | RangeError} When an argument is wrong.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function queue<T = unknown, R = unknown>(
  cluster: Cluster | ClusterClient,
  name: string,
  options?: QueueOptions,
): Queue<T, R> {
  if (isClient(cluster, "use a queue")) return cluster.queue<T, R>(name, options);
  const internals = internalsOf(cluster, "use a queue");
  internals.assertConsensus("use a queue");
  const { running, waiting } = internals;
  const partition = (key: string) => cluster.partition(key);
  const policy = queuePolicyHandleOf(internals, name, options);
  const client = queueClientOf<T, R>(name, { running, waiting, partition, isPaced: true, policy });
  const startWorker = internals.part("queues", (host) => workerStarter(host, "member"));
  return Object.freeze({
    ...internals.early.wrap(client, {
      add: 1,
      get: 1,
      stats: 0,
      retry: 1,
      remove: 1,
      result: 1,
      pause: 0,
      resume: 0,
      isPaused: 0,
      failed: "scan",
    }, ["add"]),
    work: (handler: TaskHandler<T>, options: WorkOptions = {}) =>
      startWorker(settingsOf(name, handler as TaskHandler<unknown>, options), policy),
  });
}
