/**
 * Copies a queue from Redis to the cluster.
 *
 * @module
 */
import type { ConnectionOptions, Queue } from "bullmq";
import type { JobCopy } from "../core/copies.ts";
import { checksumOf } from "../core/copy_checksum.ts";
import type { Backend } from "./backend.ts";
import { findOutdated } from "./outdated_jobs.ts";
import { RedisSource } from "./redis_source.ts";
import { loadModule } from "../../../../kit/load_module.ts";

/** How many jobs are in memory at a time. */
const BATCH_SIZE = 64;
/** BullMQ 5 kept the waiting jobs of a paused queue in a list of their own. */
const STATES = {
  paused: "waiting",
  waiting: "waiting",
  prioritized: "prioritized",
  delayed: "delayed",
} as const;
/** The global concurrency and rate limit. */
const LIMITS = ["concurrency", "max", "duration"];

const REASONS = {
  active: "a worker has taken it: let it finish on Redis",
  failed: "it has failed: to keep it, retry it on Redis and copy again",
  flow: "it is part of a flow: let the flow finish on Redis, or add it again",
  changed: "it changed during the copy: stop the workers on Redis, and copy again",
  invalidId: "one of its ids has a NUL or more than 4,096 characters: add it under another",
  taken: "another job has its id in the cluster: add it under another",
  full: "the memory budget is full: raise maxDataBytes, and copy again",
  tooLarge: "it exceeds 8 MiB: keep its data elsewhere, and add it again",
  scheduler: "this scheduler has no next job: upsert it if it should still run",
  legacy: "it is a repeatable job of BullMQ 5: replace it by upsertJobScheduler",
} as const;

/** Options of {@link copyFromRedis}. */
export interface CopyOptions {
  /** BullMQ's `connection` option for Redis, such as `{ url }`. */
  readonly connection: object;
  /** The queue's prefix on Redis. @default {that of the queue in the cluster} */
  readonly prefix?: string;
  /** Ends the copy early. What was copied stays. */
  readonly signal?: AbortSignal;
}

/** The result of {@link copyFromRedis}. Frozen. */
export interface CopyReport {
  /** The number of jobs that were added. A scheduler counts as its next job. */
  readonly copied: number;
  /** The number of jobs that an earlier copy has added, and of schedulers that the cluster already has. */
  readonly skipped: number;
  /** The jobs and schedulers that stay behind, each with cause and remedy. Completed jobs are not listed. */
  readonly notCopied: readonly { readonly id: string; readonly reason: string }[];
  /**
   * The unfinished jobs of an earlier copy that were since removed, changed or run on Redis, each with
   * cause and remedy. They still run as they were copied. Jobs that were added in the cluster are never listed.
   */
  readonly outdated: readonly { readonly id: string; readonly reason: string }[];
}

/**
 * Copies the waiting, prioritized and delayed jobs and the schedulers of the queue with the same name
 * on Redis. They keep their ids, order, priorities, due times and attempts. Redis is only read, so
 * stop its workers first, or jobs run twice. For 30 days, a repeated copy adds only new jobs,
 * and reports those that have changed on Redis. It logs a warning if it finds nothing on Redis.
 *
 * @example Usage
 * ```ts
 * import { copyFromRedis } from "@ck/cluster/adapters/bullmq";
 * import type { Queue } from "bullmq";
 *
 * export async function moveIn(queue: Queue, url: string) {
 *   const { copied, notCopied, outdated } = await copyFromRedis(queue, { connection: { url } });
 *   console.log(`copied ${copied} jobs`, notCopied, outdated);
 * }
 * ```
 *
 * @param queue A BullMQ `Queue` whose backend is the cluster.
 * @throws {TypeError} When the queue has another backend, or `connection` is missing.
 * @throws {Error} When Redis or the cluster fails. The copy can then be repeated.
 */
export async function copyFromRedis(
  queue: { readonly name: string; getBackend(): unknown },
  options: CopyOptions,
): Promise<CopyReport> {
  const target = queue?.getBackend?.() as Backend | undefined;
  if (target?.copyJobs === undefined) {
    throw new TypeError(
      "Cannot copy from Redis as the queue must be the cluster's: create it after setDefaultBackendFactory(bullmqBackend(…))",
    );
  }
  if (!options?.connection) {
    throw new TypeError(
      "Cannot copy from Redis as 'connection' is missing: pass one, such as { url }",
    );
  }
  const { connection, prefix = (queue as Queue).opts.prefix ?? "bull", signal } = options;
  const bullmq = await loadModule("bullmq", () => import("bullmq"));
  signal?.throwIfAborted();
  const settings = { connection: connection as ConnectionOptions, prefix, skipMetasUpdate: true };
  const redis = new bullmq.Queue(queue.name, settings, bullmq.createRedisBackend);
  // BullMQ would redial forever.
  const { promise: failure, reject } = Promise.withResolvers<never>();
  redis.on(
    "error",
    (cause) =>
      reject(
        new Error(
          `Cannot copy from Redis as its connection failed: ${cause.message || cause.name}`,
          { cause },
        ),
      ),
  );
  const abort = () => reject(signal!.reason);
  signal?.addEventListener("abort", abort, { once: true });
  try {
    return await Promise.race([copyQueue(redis, target, signal), failure]);
  } finally {
    signal?.removeEventListener("abort", abort);
    await redis.getBackend().close(true);
  }
}

async function copyQueue(
  redis: Queue,
  target: Backend,
  signal: AbortSignal | undefined,
): Promise<CopyReport> {
  const source = new RedisSource(redis);
  const [lastId, schedulers] = [await source.lastId(), await source.schedulers()];
  const counts = { copied: 0, known: 0 };
  const notCopied: CopyReport["notCopied"][number][] = [];
  const checksums = new Map<string, number>();
  const record = (id: string, outcome: keyof typeof counts | keyof typeof REASONS) => {
    if (outcome === "copied" || outcome === "known") counts[outcome]++;
    else notCopied.push(Object.freeze({ id, reason: REASONS[outcome] }));
  };
  await target.copyJobs(lastId, []); // an empty queue reserves its ids too
  await copyLimits(redis, target);
  for (const [list, state] of Object.entries(STATES)) {
    const ids = await source.ids(list);
    for (let start = 0; start < ids.length; start += BATCH_SIZE) {
      const batch = ids.slice(start, start + BATCH_SIZE), jobs: JobCopy[] = [];
      for (
        const [i, job] of (await Promise.all(batch.map((id) => source.job(id, state)))).entries()
      ) {
        const id = batch[i]!, scheduler = schedulers.get(id);
        schedulers.delete(id);
        if (typeof job === "string") record(id, job);
        else if (scheduler && scheduler.schedule.ic === undefined) record(id, "legacy");
        else jobs.push({ ...job, scheduler });
      }
      for (const job of jobs) checksums.set(job.id, checksumOf(job));
      signal?.throwIfAborted();
      (await target.copyJobs(lastId, jobs)).forEach((outcome, i) => record(jobs[i]!.id, outcome));
    }
  }
  for (const id of await source.ids("waiting-children")) record(id, "flow");
  for (const id of await source.ids("active")) record(id, "active");
  for (const id of await source.ids("failed")) record(id, "failed");
  for (const { id } of schedulers.values()) record(id, "scheduler");
  const isEmpty = checksums.size + notCopied.length === 0;
  if (isEmpty) {
    target.warn(
      "found no jobs to copy on Redis: check the queue's name, 'prefix' and the database",
      { source: redis.qualifiedName },
    );
  }
  // With a wrong prefix, every copied job would seem to be cancelled.
  const outdated = isEmpty && lastId === 0
    ? []
    : await findOutdated(redis, target, checksums, signal).catch((error) => {
      if (signal?.aborted || !(error instanceof TypeError)) throw error;
      target.warn("cannot look for outdated jobs: upgrade all members, and copy again", { error });
      return [];
    });
  return Object.freeze({
    copied: counts.copied,
    skipped: counts.known,
    notCopied: Object.freeze(notCopied),
    outdated: Object.freeze([...outdated].map(([id, reason]) => Object.freeze({ id, reason }))),
  });
}

/** The limits must apply before a worker sees the first job. Those that the cluster has stay. */
async function copyLimits(redis: Queue, target: Backend): Promise<void> {
  const [theirs, ours] = [await redis.getBackend().getQueueMeta(), await target.getQueueMeta()];
  const missing = LIMITS.filter((name) => name in theirs && !(name in ours));
  await target.setQueueMeta(Object.fromEntries(missing.map((name) => [name, theirs[name]!])));
}
