import type {
  IQueueBackend,
  JobJson,
  JobProgress,
  JobsOptions,
  MinimalJob,
  ParentKeyOpts,
  RepeatableOptions,
  RetryOptions,
} from "bullmq";
import type { CopiedJob, CopiedPage, CopyOutcome, JobCopy } from "../core/copies.ts";
import { numberOf } from "../core/options.ts";
import { encodeOptions, type FinishedState, type JobState } from "../core/records.ts";
import type { CleanCursor, DrainCursor } from "../core/removal.ts";
import type { Iteration } from "../core/schedulers.ts";
import { BackendAttempts } from "./backend_attempts.ts";
import { listOf } from "./backend_reads.ts";
import { checked, errorOf } from "./errors.ts";
import { assertTogether, newJobOf } from "./jobs.ts";

/** `addBulk` is sent in commands of this size, so that none blocks its leader. */
const MAX_BULK_JOBS = 128;
const MAX_BULK_LENGTH = 64 * 1024;

/** BullMQ's backend for one queue. This class adds the methods that add, change and delete jobs. */
export class Backend extends BackendAttempts implements IQueueBackend {
  forQueue(name: string, prefix: string = this.prefix): Backend {
    return new Backend(this.connection, { name, opts: { ...this.opts, prefix }, role: undefined });
  }

  async addJob(job: JobJson, jobId: string, parent?: ParentKeyOpts): Promise<string> {
    const [result] = await this.call("addJobs", [newJobOf(this.qualifiedName, job, jobId, parent)]);
    return checked(result, { command: "addJob", parentKey: parent?.parentKey }) as string;
  }

  /** As with Redis, the other jobs are added if one is refused. */
  async addJobs(
    entries: { job: JobJson; jobId: string; parentKeyOpts?: ParentKeyOpts }[],
    onJobAdded?: (index: number, id: string) => void,
  ): Promise<string[]> {
    const jobs = entries.map(({ job, jobId, parentKeyOpts }) =>
      newJobOf(this.qualifiedName, job, jobId, parentKeyOpts)
    );
    const results = await Promise.all(
      chunksOf(jobs).map((chunk) =>
        this.call("addJobs", chunk).catch((error) => chunk.map(() => error as Error))
      ),
    );
    const ids: (string | number | Error)[] = results.flat();
    ids.forEach((id, index) => typeof id === "string" && onJobAdded?.(index, id));
    const refused = ids.findIndex((id) => typeof id !== "string");
    if (refused < 0) return ids as string[];
    const parentKey = entries[refused]!.parentKeyOpts?.parentKey;
    throw checked(ids[refused], { command: "addJob", parentKey });
  }

  /** For `copyFromRedis`. Without jobs, it only reserves the ids of Redis. */
  async copyJobs(lastId: number, jobs: readonly JobCopy[]): Promise<(CopyOutcome | "tooLarge")[]> {
    const outcomes: (CopyOutcome | "tooLarge")[] = [];
    for (const chunk of jobs.length === 0 ? [[]] : chunksOf(jobs)) {
      outcomes.push(
        ...await this.call("copyJobs", lastId, chunk).catch((error) => {
          if (error.reason !== "tooLarge") throw error;
          return chunk.map(() => "tooLarge" as const);
        }),
      );
    }
    return outcomes;
  }

  /** For `copyFromRedis`. */
  async *copiedJobs(state: JobState): AsyncGenerator<readonly CopiedJob[]> {
    let page: CopiedPage | undefined;
    do {
      page = await this.call("copied", state, page?.cursor ?? null);
      yield page.jobs;
    } while (page.cursor !== null);
  }

  /** Logs through the member or client. */
  warn(message: string, fields: Record<string, unknown>): void {
    this.connection.link().logger?.warn(message, { queue: this.qualifiedName, ...fields });
  }

  async addFlow(
    entries: Parameters<IQueueBackend["addFlow"]>[0],
  ): Promise<[Error | null, string | number][]> {
    const nodes = entries.map(({ prefix, queueName, jobData, jobId, parentKeyOpts }) => {
      const queue = `${prefix}:${queueName}`;
      return { queue, job: newJobOf(queue, jobData, jobId, parentKeyOpts) };
    });
    if (nodes.length === 0) return [];
    for (const { queue } of nodes) assertTogether(nodes[0]!.queue, queue);
    const result = await this.connection.call(nodes[0]!.queue, "addFlow", nodes);
    if (Array.isArray(result)) return result.map((idOrCode) => [null, idOrCode]);
    const { parentKey } = entries[result.position]!.parentKeyOpts;
    throw errorOf(result.refusal, { command: "addJob", parentKey });
  }

  async addJobScheduler(
    id: string,
    nextMillis: number,
    data: string,
    templateOpts: JobsOptions,
    { name, every, offset, startDate, endDate, limit, pattern, tz }: RepeatableOptions,
    jobOpts: JobsOptions,
  ): Promise<[string, number]> {
    const opts = encodeOptions(templateOpts);
    const result = await this.call("upsertScheduler", String(id), {
      name: String(name),
      every: numberOf(every) || undefined,
      offset: numberOf(offset) ?? 0,
      startDate: numberOf(startDate),
      endDate: numberOf(endDate),
      limit: numberOf(limit),
      pattern,
      tz,
      data: data === "{}" ? undefined : data,
      opts: opts === "{}" ? undefined : opts,
    }, iterationOf(nextMillis, jobOpts));
    return checked(result, { command: "addJobScheduler" }) as [string, number];
  }

  updateJobSchedulerNextMillis(
    id: string,
    nextMillis: number,
    _data: string,
    jobOpts: JobsOptions,
    producerId: string = "",
  ): Promise<string | null> {
    return this.call("continueScheduler", id, producerId, iterationOf(nextMillis, jobOpts));
  }

  async removeJobScheduler(id: string): Promise<number> {
    return await this.call("removeScheduler", String(id)) ? 0 : 1;
  }

  async retryFinishedJob<T, R, N extends string>(
    { id: jobId, opts: { lifo } }: MinimalJob<T, R, N>,
    state: FinishedState,
    { resetAttemptsMade, resetAttemptsStarted }: RetryOptions = {},
  ): Promise<void> {
    const result = await this.call("retryFinished", String(jobId), state, {
      isFirst: Boolean(lifo),
      resetsAttemptsMade: Boolean(resetAttemptsMade),
      resetsAttemptsStarted: Boolean(resetAttemptsStarted),
    });
    checked(result, { command: "reprocessJob", jobId, state });
  }

  /** The leader chooses the size of the pages. */
  async retryFinishedJobs(
    state: FinishedState = "failed",
    _count?: number,
    timestamp: number = Date.now(),
  ): Promise<number> {
    while (await this.call("enqueueAll", state, Number(timestamp)));
    return 0;
  }

  async promoteJobs(): Promise<number> {
    return Number(await this.call("enqueueAll", "delayed", Number.MAX_VALUE));
  }

  async promote(jobId: string): Promise<void> {
    const result = await this.call("promote", String(jobId));
    checked(result, { command: "promote", jobId, state: "delayed" });
  }

  async changeDelay(jobId: string, delay: number): Promise<void> {
    const result = await this.call("setDelay", String(jobId), Number(delay), Date.now());
    checked(result, { command: "changeDelay", jobId, state: "delayed" });
  }

  async changePriority(jobId: string, priority: number = 0, lifo: boolean = false): Promise<void> {
    const result = await this.call("setPriority", String(jobId), Number(priority), Boolean(lifo));
    checked(result, { command: "changePriority", jobId });
  }

  async updateData<T, R, N extends string>(job: MinimalJob<T, R, N>, data: T): Promise<void> {
    const result = await this.call("setData", String(job.id), JSON.stringify(data) ?? "{}");
    checked(result, { command: "updateData", jobId: job.id });
  }

  async updateProgress(jobId: string, progress: JobProgress): Promise<void> {
    const result = await this.call("setProgress", String(jobId), JSON.stringify(progress) ?? "0");
    checked(result, { command: "updateProgress", jobId });
  }

  async addLog(jobId: string, logRow: string, keepLogs?: number): Promise<number> {
    const result = await this.call("addLog", String(jobId), String(logRow), rowsOf(keepLogs));
    return checked(result, { command: "addLog", jobId });
  }

  async clearLogs(jobId: string, keepLogs?: number): Promise<void> {
    await this.call("clearLogs", String(jobId), rowsOf(keepLogs));
  }

  async remove(jobId: string, removeChildren: boolean): Promise<number> {
    const result = await this.call("remove", String(jobId), Boolean(removeChildren));
    return checked(result, { command: "removeJob", jobId });
  }

  async removeUnprocessedChildren(jobId: string): Promise<void> {
    await this.call("removeUnprocessedChildren", String(jobId));
  }

  async removeChildDependency(jobId: string, parentKey: string): Promise<boolean> {
    const result = await this.call("removeParent", String(jobId));
    return checked(result, { command: "removeChildDependency", jobId, parentKey }) === 1;
  }

  removeDeduplicationKey(deduplicationId: string, jobId: string): Promise<number> {
    return this.call("freeId", String(deduplicationId), String(jobId));
  }

  deleteDeduplicationKey(deduplicationId: string): Promise<number> {
    return this.call("freeId", String(deduplicationId), null);
  }

  async pause(pause: boolean): Promise<void> {
    checked(await this.call("setPaused", pause), { command: "pause" });
  }

  async drain(delayed: boolean): Promise<void> {
    let cursor: DrainCursor | null = null;
    do cursor = await this.call("drain", Boolean(delayed), cursor); while (cursor !== null);
  }

  async cleanJobsByState(state: string, timestamp: number, limit: number = 0): Promise<string[]> {
    const list = listOf(state) as JobState | "paused" | "schedulers";
    const ids: string[] = [];
    if (list === "paused" || list === "schedulers") return ids;
    for (let cursor: CleanCursor | undefined | null = null; cursor !== undefined;) {
      const page: { ids: string[]; cursor?: CleanCursor } = await this.call(
        "clean",
        list,
        timestamp,
        Number(limit),
        cursor,
      );
      ids.push(...page.ids);
      cursor = page.cursor;
    }
    return ids;
  }

  async obliterate({ force }: { force: boolean }): Promise<number> {
    const result = await this.call("obliterate", Boolean(force));
    if (result === "notPaused") throw new Error("Cannot obliterate non-paused queue");
    if (result === "active") throw new Error("Cannot obliterate queue with active jobs");
    return result === "more" ? 1 : 0;
  }

  /** A job and its state are one entry, so no job is an orphan. */
  removeOrphanedJobs(): Promise<number> {
    return Promise.resolve(0);
  }

  /** Only BullMQ 4 wrote that key. */
  removeDeprecatedPriorityKey(): Promise<number> {
    return Promise.resolve(0);
  }

  async setQueueMeta(values: Record<string, string | number>): Promise<number> {
    const fields = Object.entries(values).map(([name, value]) => [name, `${value}`] as const);
    const send = () => this.call("setMeta", fields);
    // The constructor of a `Queue` writes the version, and ignores the outcome. That is not yet a use.
    const { channels } = this.connection;
    if ("version" in values && channels.deferUntilFirstUse(() => send().catch(() => {}))) return 0;
    return checked(await send(), { command: "setQueueMeta" });
  }

  removeQueueMetaFields(fields: string[]): Promise<number> {
    return this.call("setMeta", fields.map((name) => [name, null]));
  }

  async trimEvents(maxLength: number): Promise<number> {
    for (let total = 0;;) {
      const { count, hasMore } = await this.call("trimEvents", Number(maxLength));
      total += count;
      if (!hasMore) return total;
    }
  }

  async publishEvent(
    { event, ...fields }: Record<string, string | number>,
    maxEvents: number,
  ): Promise<string> {
    const texts = Object.entries(fields).flat().map(String);
    const result = await this.call("publish", String(event), texts, Number(maxEvents));
    return checked(result, { command: "publishEvent" }) as string;
  }
}

function chunksOf<T extends { readonly body: string }>(jobs: readonly T[]): T[][] {
  const chunks: T[][] = [];
  let length = Infinity;
  for (const job of jobs) {
    length += job.body.length;
    if (length > MAX_BULK_LENGTH || chunks.at(-1)!.length === MAX_BULK_JOBS) {
      chunks.push([]);
      length = job.body.length;
    }
    chunks.at(-1)!.push(job);
  }
  return chunks;
}

/** An interval's first iteration has no `nextMillis`, and so no numeric `delay`. */
function iterationOf(nextMillis: number | undefined, opts: JobsOptions): Iteration {
  const { repeat } = opts as { readonly repeat?: { readonly offset?: number | null } };
  const stored = { ...opts, repeat: { ...repeat, offset: repeat?.offset ?? undefined } };
  return { dueMs: numberOf(nextMillis) ?? 0, nowMs: Date.now(), data: "", opts: stored };
}

function rowsOf(keepLogs: number | undefined): number {
  return Math.max(0, Math.trunc(numberOf(keepLogs) ?? 0));
}
