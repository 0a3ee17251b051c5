import type { Cluster } from "../../../cluster.ts";
import { assertNotClosed, type Internals, internalsOf } from "../../../member/internals.ts";
import { redeclare } from "../../../member/handles/redeclarations.ts";
import { policyOf } from "../caller/arguments.ts";
import { queueClientOf } from "../caller/queue_calls.ts";
import type { QueueOptions } from "../caller/types.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { detached } from "../../../../kit/context.ts";
import { assertWorkerLimit, awaitClosed, settingsOf, WORK } from "./handle.ts";
import type { Queue, QueueWorker, TaskHandler, WorkOptions } from "./types.ts";
import type { WorkerSettings } from "../worker/worker.ts";
import { WORKERS } from "../engine/workers.ts";
import { QUEUES } from "../caller/endpoint.ts";
import { runnerOf } from "../worker/task_runner.ts";
import type { Engine } from "../../../coordination/engine.ts";
import type { Held } from "../../../coordination/leaderships.ts";

/** The state that all queues on a member share. */
interface QueuesPart {
  lastId: number;
  openWorkers: number;
}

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
 * @param name 1 to 200 characters.
 * @param options The policy. Calls and workers of this member wait until it is in force.
 * @throws {TypeError | RangeError} When an argument is wrong.
 * @throws {ClusterError} `noAgreement` with `gossip()`.
 */
export function queue<T = unknown, R = unknown>(
  cluster: Cluster,
  name: string,
  options?: QueueOptions,
): Queue<T, R> {
  const internals = internalsOf(cluster, "use a queue");
  internals.assertConsensus("use a queue");
  const { running, waiting } = internals;
  const partition = (key: string) => cluster.partition(key);
  const client = queueClientOf<T, R>(name, { running, waiting, partition, isPaced: true });
  const policy = policyOf(options);
  if (policy) internals.onStart((context) => context.connect(QUEUES).declare(name, policy));
  const part = internals.part("queues", queuesPart);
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
      startWorker(internals, part, settingsOf(name, handler as TaskHandler<unknown>, options)),
  });
}

function queuesPart({ onStart }: Internals): QueuesPart {
  onStart((context) => context.connect(WORKERS));
  return { openWorkers: 0, lastId: 0 };
}

function startWorker(
  internals: Internals,
  part: QueuesPart,
  { handler, ...limits }: WorkerSettings,
): QueueWorker {
  assertNotClosed(internals, WORK);
  const onReload = redeclare(internals, `worker ${limits.queue}`);
  assertWorkerLimit("member", part.openWorkers);
  part.openWorkers++;
  let isClosed = false;
  const id = ++part.lastId;
  const relayed = new Set<Pick<Held, "signal">>();
  let started: { readonly context: Engine; readonly ended: Promise<void> } | undefined;
  internals.onStart((context) => {
    if (isClosed) return;
    const workers = context.connect(WORKERS);
    const ended = detached(() =>
      workers.run(
        id,
        limits,
        runnerOf(handler, context, {
          running: relayed,
          pacer: context.pacer,
          holdSlots: (change) => workers.holdSlots(id, change),
        }),
      )
    );
    started = { context, ended: ended.catch(() => {}) }; // the engine has ended
  });
  const close = async ({ signal }: CallOptions = {}) => {
    if (!isClosed) part.openWorkers--;
    isClosed = true;
    if (started === undefined) return;
    const { context, ended } = started;
    const workers = context.connect(WORKERS);
    const release = (reason: Error): void => {
      workers.release(id, reason);
      for (const task of relayed) context.revoke(task, reason);
    };
    workers.close(id);
    const closed = awaitClosed({ release }, ended, signal);
    if (!signal?.aborted) await internals.waiting(closed).catch(() => {});
  };
  onReload(() => void close().catch(() => {}));
  return Object.freeze({ close, [Symbol.asyncDispose]: () => close() });
}
