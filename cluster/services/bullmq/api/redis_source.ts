/**
 * Reads a queue's jobs and schedulers from BullMQ on Redis, and writes nothing.
 *
 * @module
 */
import type { JobJson, JobType, Queue } from "bullmq";
import type { JobCopy } from "../core/copies.ts";
import { numberOf } from "../core/options.ts";
import { CHILD_STATES, encodeBody, isName, type JobFields } from "../core/records.ts";

const PAGE_SIZE = 1_000;
/** The low 12 bits of a delayed job's score order the jobs of one millisecond. */
const SCORES_PER_MS = 0x1000;

/** A queue on Redis. */
export class RedisSource {
  readonly #queue: Queue;

  constructor(queue: Queue) {
    this.#queue = queue;
  }

  async lastId(): Promise<number> {
    const client = await this.#queue.getBackend().client;
    return Number(await client.get(this.#queue.toKey("id")));
  }

  /** The ids of a state, in the order in which workers would take them. */
  async ids(state: string): Promise<string[]> {
    const ids = new Set<string>();
    for (let start = 0;; start += PAGE_SIZE) {
      const page = await this.#queue.getRanges(
        [state as JobType],
        start,
        start + PAGE_SIZE - 1,
        true,
      );
      for (const id of page) ids.add(id);
      if (page.length < PAGE_SIZE) return [...ids];
    }
  }

  /** By the id of each one's next job. `getJobSchedulers()` would delete incomplete ones. */
  async schedulers(): Promise<Map<string, NonNullable<JobCopy["scheduler"]>>> {
    const backend = this.#queue.getBackend();
    const range = await backend.getJobSchedulersRange(0, -1, true);
    const schedulers = new Map<string, NonNullable<JobCopy["scheduler"]>>();
    for (let i = 0; i < range.length; i += 2) {
      const [id, dueMs] = [range[i]!, Number(range[i + 1])];
      const { name, pattern, tz, data, opts, ...numbers } = await backend.getJobSchedulerData(id);
      const [every, offset, startDate, endDate, limit, ic] = [
        "every",
        "offset",
        "startDate",
        "endDate",
        "limit",
        "ic",
      ]
        .map((field) => numberOf(numbers[field]));
      const schedule = {
        name,
        pattern,
        tz,
        data,
        opts,
        every,
        offset,
        startDate,
        endDate,
        limit,
        ic,
      };
      schedulers.set(`repeat:${id}:${dueMs}`, { id, schedule, dueMs });
    }
    return schedulers;
  }

  /** @returns The job, or why it cannot be copied. */
  async job(
    id: string,
    state: JobCopy["state"],
  ): Promise<JobCopy | "flow" | "changed" | "invalidId"> {
    const backend = this.#queue.getBackend(), client = await backend.client;
    const [job, children, delayedScore] = await Promise.all([
      backend.getJobData(id),
      backend.getDependencyCounts(id, [...CHILD_STATES]),
      // After a backoff or `changeDelay`, the job's own fields do not give its due time.
      state === "delayed" ? client.zscore(this.#queue.toKey("delayed"), id) : "0",
    ]);
    if (job === undefined || delayedScore === null) return "changed";
    if (job.parentKey || children.some((count) => count > 0)) return "flow";
    const { name, opts, data, timestamp, deduplicationId, repeatJobKey } = job;
    if (![id, deduplicationId ?? "", repeatJobKey ?? ""].every(isName)) return "invalidId";
    const isHolder = deduplicationId && await backend.getDeduplicationJobId(deduplicationId) === id;
    const { ttl, keepLastIfActive } = opts.deduplication ?? {};
    return {
      id,
      body: encodeBody(name, opts, data),
      fields: fieldsOf(job),
      state,
      score: state === "prioritized"
        ? job.priority || 0
        : Math.floor(Number(delayedScore) / SCORES_PER_MS),
      holder: isHolder
        ? { untilMs: ttl && !keepLastIfActive ? timestamp + Number(ttl) : undefined }
        : undefined,
    };
  }
}

function fieldsOf(job: JobJson): JobFields {
  return {
    timestamp: job.timestamp,
    delay: job.delay || undefined,
    priority: job.priority || undefined,
    attemptsStarted: job.attemptsStarted || undefined,
    attemptsMade: job.attemptsMade || undefined,
    stalledCounter: job.stalledCounter || undefined,
    processedOn: job.processedOn,
    processedBy: job.processedBy,
    progress: job.progress === 0 ? undefined : JSON.stringify(job.progress),
    stacktrace: job.stacktrace,
    failedReason: job.failedReason,
    deferredFailure: job.deferredFailure,
    repeatJobKey: job.repeatJobKey,
    deduplicationId: job.deduplicationId,
  };
}
