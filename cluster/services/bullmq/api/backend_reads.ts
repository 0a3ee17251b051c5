import type { DependenciesOpts, IQueueBackend, JobJson, JobState, JobType } from "bullmq";
import type { Children } from "../core/reads.ts";
import { CHILD_STATES, type ChildState, type FinishedState, JOB_STATES } from "../core/records.ts";
import { BackendBase } from "./backend_base.ts";
import { numberOf } from "../core/options.ts";
import { indexOf, jobJsonOf } from "./jobs.ts";

const DEFAULT_PAGE_SIZE = 20;
const CURSOR_NAMES = {
  processed: "nextProcessedCursor",
  unprocessed: "nextUnprocessedCursor",
  ignored: "nextIgnoredCursor",
  failed: "nextFailedCursor",
} as const;

/** The methods of a backend that change nothing. */
export class BackendReads extends BackendBase {
  async getJobData(jobId: string): Promise<JobJson | undefined> {
    const job = await this.call("job", String(jobId), true);
    return job === null ? undefined : jobJsonOf(String(jobId), job);
  }

  async getState(jobId: string): Promise<JobState | "unknown"> {
    return (await this.call("job", String(jobId), false))?.state ?? "unknown";
  }

  async isJobInState(state: string, jobId: string): Promise<boolean> {
    return await this.getState(jobId) === listOf(state);
  }

  async isFinished(
    jobId: string,
    returnValue: boolean = false,
  ): Promise<number | [number, string]> {
    const job = await this.call("job", String(jobId), false);
    const [status, text] = job === null
      ? [-1, `Missing key for job ${this.toKey(jobId)}. isFinished`]
      : job.state === "completed"
      ? [1, job.fields.returnvalue]
      : job.state === "failed"
      ? [2, job.fields.failedReason]
      : [0];
    return returnValue ? [status, text!] : status;
  }

  isMaxed(): Promise<boolean> {
    return this.call("isMaxed");
  }

  getDeduplicationJobId(deduplicationId: string): Promise<string | null> {
    return this.call("holder", String(deduplicationId));
  }

  getJobLogs(
    jobId: string,
    start: number,
    end: number,
    asc: boolean,
  ): Promise<{ logs: string[]; count: number }> {
    return this.call("logs", String(jobId), indexOf(start, 0), indexOf(end, -1), Boolean(asc));
  }

  getRateLimitTtl(maxJobs?: number): Promise<number> {
    return this.call("limiter", numberOf(maxJobs) ?? 0);
  }

  getCounts(types: JobType[], delayedTimestamp?: number): Promise<number[]> {
    return this.call("counts", types.map(listOf), delayedTimestamp ?? null);
  }

  getCountsPerPriority(priorities: number[]): Promise<number[]> {
    return this.call("priorityCounts", priorities.map(Number));
  }

  /** BullMQ expects the newest waiting and active jobs first, and reverses them itself. */
  getRanges(types: JobType[], start = 0, end = 1, asc = false): Promise<[string][]> {
    return Promise.all(
      types.map(listOf).map(async (list) => {
        const range = await this.call(
          "range",
          list,
          indexOf(start, 0),
          indexOf(end, 1),
          Boolean(asc),
        );
        const ids = range.map(([id]) => id) as [string];
        return asc && (list === "waiting" || list === "active") ? ids.reverse() as [string] : ids;
      }),
    );
  }

  getMetrics(type: FinishedState, start = 0, end = -1): Promise<[string[], string[], number]> {
    return this.call("metrics", type, indexOf(start, 0), indexOf(end, -1));
  }

  getDependencyCounts(jobId: string, types: string[]): Promise<number[]> {
    return Promise.all(
      types.map(async (type) => (await this.#children(jobId, type as ChildState, 1, 0)).total),
    );
  }

  /** A cursor is the number of children before it, or 0 after the last page. */
  async getDependencies(
    jobId: string,
    opts: DependenciesOpts = {},
  ): ReturnType<IQueueBackend["getDependencies"]> {
    const paged = CHILD_STATES.filter((state) => opts[state]);
    const parts = await Promise.all((paged.length > 0 ? paged : CHILD_STATES).map(async (state) => {
      const { cursor = 0, count = DEFAULT_PAGE_SIZE } = opts[state] ?? {};
      const end = Number(cursor) + Number(count);
      const page = await this.#children(jobId, state, cursor, paged.length > 0 ? end - 1 : -1);
      const value = state === "unprocessed" || state === "failed"
        ? Object.keys(textsOf(page))
        : textsOf(page, state === "processed" ? JSON.parse : String);
      if (paged.length === 0) return { [state]: value };
      return {
        [state]: value,
        [CURSOR_NAMES[state]]: end < page.total || state === "failed" ? end : 0,
      };
    }));
    return Object.assign({}, ...parts);
  }

  async getProcessedChildrenValues(jobId: string): Promise<Record<string, string>> {
    return textsOf(await this.#children(jobId, "processed", 0, -1));
  }

  async getIgnoredChildrenFailures(jobId: string): Promise<Record<string, string>> {
    return textsOf(await this.#children(jobId, "ignored", 0, -1));
  }

  /** @param key That of a parent's `processed` or `dependencies`. */
  async paginate(
    key: string,
    { start, end, fetchJobs }: { start: number; end: number; fetchJobs?: boolean },
  ): ReturnType<IQueueBackend["paginate"]> {
    const isProcessed = key.endsWith(":processed");
    const parentId = key.slice(this.toKey("").length, key.lastIndexOf(":"));
    const { total, children } = await this.#children(
      parentId,
      isProcessed ? "processed" : "unprocessed",
      start,
      end,
    );
    const jobs = await Promise.all((fetchJobs ? children : []).map(async ({ queue, id }) => {
      const job = await this.connection.call(queue, "job", id, true);
      return job === null ? [] : [jobJsonOf(id, job)];
    }));
    const items = children.map(({ queue, id, text }) => ({
      id: `${queue}:${id}`,
      ...isProcessed && { v: JSON.parse(text) },
    }));
    return { cursor: "0", items, total, jobs: jobs.flat() };
  }

  async getQueueMeta(): Promise<Record<string, string>> {
    return await this.call("meta") as Record<string, string>;
  }

  async getQueueMetaFields(fields: string[]): Promise<(string | null)[]> {
    const meta = new Map(Object.entries(await this.getQueueMeta()));
    return fields.map((field) => meta.get(field) ?? null);
  }

  async getQueueMetaField(field: string): Promise<string | null> {
    return (await this.getQueueMetaFields([field]))[0] ?? null;
  }

  async hasQueueMetaField(field: string): Promise<boolean> {
    return await this.getQueueMetaField(field) !== null;
  }

  async getJobScheduler(id: string): Promise<[string[] | null, string | null]> {
    const scheduler = await this.call("scheduler", String(id));
    if (scheduler === null) return [null, null];
    return [scheduleFields(scheduler.schedule).flat(), String(scheduler.dueMs)];
  }

  async getJobSchedulerData(id: string): Promise<Record<string, string>> {
    const { schedule = {} } = await this.call("scheduler", String(id)) ?? {};
    return Object.fromEntries(scheduleFields(schedule));
  }

  async isJobScheduler(id: string): Promise<boolean> {
    return await this.call("scheduler", String(id)) !== null;
  }

  async getJobSchedulersRange(start: number, end: number, asc: boolean): Promise<string[]> {
    const range = await this.call(
      "range",
      "schedulers",
      indexOf(start, 0),
      indexOf(end, -1),
      !!asc,
    );
    return range.flat().map(String);
  }

  async getJobSchedulersCount(): Promise<number> {
    return (await this.call("counts", ["schedulers"], null))[0]!;
  }

  #children(jobId: string, state: ChildState, start: number, end: number): Promise<Children> {
    return this.call("children", String(jobId), state, indexOf(start, 0), indexOf(end, -1));
  }
}

/** The core's name of a list. That of paused jobs is always empty, as are those that BullMQ does not know. */
export function listOf(type: string): string {
  if (type === "wait") return "waiting";
  if (type === "repeat") return "schedulers";
  return (JOB_STATES as readonly string[]).includes(type) ? type : "paused";
}

/** Redis stores no option that is `null`. */
function scheduleFields(schedule: object): (readonly [string, string])[] {
  return Object.entries(schedule).filter(([, value]) => value !== null).map((
    [name, value],
  ) => [name, `${value}`]);
}

/** By the key of each child. */
function textsOf(
  { children }: Children,
  decode: (text: string) => string = String,
): Record<string, string> {
  return Object.fromEntries(
    children.map(({ queue, id, text }) => [`${queue}:${id}`, decode(text)]),
  );
}
