/**
 * Job schedulers. Each has one job that has not started; the worker that takes it adds the next.
 * BullMQ computes the times of cron patterns, and this module those of intervals.
 *
 * @module
 */
import { addJob } from "./add.ts";
import { FAILURE, type Failure } from "./failures.ts";
import type { Queue } from "./queue.ts";
import { encodeBody, KIND } from "./records.ts";
import { discard } from "./removal.ts";

const LIST = "schedulers";
/** As on Redis, an upsert skips at most this many intervals that already have a job. */
const MAX_SKIPPED_INTERVALS = 32;

/** What BullMQ reads of a scheduler. */
export interface Schedule {
  readonly name?: string | undefined;
  readonly every?: number | undefined;
  /** Of the iterations within their intervals, in ms. */
  readonly offset?: number | undefined;
  readonly startDate?: number | undefined;
  readonly endDate?: number | undefined;
  readonly limit?: number | undefined;
  readonly pattern?: string | undefined;
  readonly tz?: string | undefined;
  /** The template's data and options, as JSON. */
  readonly data?: string | undefined;
  readonly opts?: string | undefined;
  /** Of the next job. Its time names it, unless that id was taken. */
  readonly jobId?: string | undefined;
  /** The number of iterations. */
  readonly ic?: number | undefined;
}

/** A scheduler's next job. */
export interface Iteration {
  /** When a pattern's job is due. */
  readonly dueMs: number;
  readonly nowMs: number;
  /** No leader reads it, but those of release 0.9.0 require it. */
  readonly data: string;
  readonly opts: { readonly priority?: number; readonly lifo?: boolean };
}

/** Creates or replaces a scheduler, and its next job. */
export function upsertScheduler(
  queue: Queue,
  id: string,
  schedule: Schedule,
  iteration: Iteration,
): [jobId: string, delayMs: number] | Failure {
  const old = readScheduler(queue, id);
  if (queue.isFull && (old === null || templateKib(schedule) > templateKib(old.schedule))) {
    return FAILURE.full;
  }
  const { every } = schedule;
  const pending = old && queue.job(old.schedule.jobId!);
  // As with Redis, a job that waits in a paused queue stays.
  const replaceable = ["delayed", "prioritized", ...queue.meta.paused ? [] : ["waiting"]];
  const replaced = replaceable.includes(pending?.place?.list ?? "") ? pending : undefined;
  const previousMs = old?.schedule.every === every ? old?.dueMs : undefined;
  let { dueMs } = iteration;
  if (every) {
    const keepsDue = replaced && previousMs !== undefined;
    dueMs = keepsDue ? previousMs : intervalDueMs(schedule, previousMs, iteration.nowMs);
    const offset = schedule.offset || (replaced ? old!.schedule.offset : dueMs % every);
    schedule = { ...schedule, offset };
  }
  const isTaken = (ms: number) => ![undefined, replaced].includes(queue.job(jobIdOf(id, ms)));
  for (let skipped = 0; every && isTaken(dueMs); dueMs += every) {
    if (skipped++ === MAX_SKIPPED_INTERVALS) return FAILURE.iterationsExist;
  }
  if (isTaken(dueMs) && !replaced) return FAILURE.iterationExists;
  // The pattern's time has a job that was promoted. Redis overwrites it; here the new one gets another id.
  let idMs = dueMs;
  while (isTaken(idMs)) idMs++;
  if (replaced) discard(replaced);
  const jobId = addIteration(
    queue,
    id,
    { ...schedule, ic: old?.schedule.ic ?? 1 },
    dueMs,
    iteration,
    idMs,
  );
  return [jobId, Math.max(0, dueMs - iteration.nowMs)];
}

/** Adds the next job, if the job that has just started is the scheduler's latest. @returns Its id. */
export function continueScheduler(
  queue: Queue,
  id: string,
  startedId: string,
  iteration: Iteration,
): string | null {
  const old = readScheduler(queue, id);
  if (old === null || startedId !== old.schedule.jobId) return null;
  const { schedule } = old;
  const dueMs = schedule.every
    ? intervalDueMs(schedule, old.dueMs, iteration.nowMs)
    : iteration.dueMs;
  if (queue.job(jobIdOf(id, dueMs)) !== undefined) {
    queue.events.emit("duplicated", "jobId", jobIdOf(id, dueMs));
    return null;
  }
  return addIteration(queue, id, { ...schedule, ic: schedule.ic! + 1 }, dueMs, iteration);
}

/** @returns Whether it existed. */
export function removeScheduler(queue: Queue, id: string): boolean {
  const old = readScheduler(queue, id);
  if (old === null) return false;
  const job = queue.job(old.schedule.jobId!);
  if (job?.place?.list === "delayed") {
    discard(job);
    queue.events.emit("removed", "jobId", job.id, "prev", "delayed");
  }
  queue.writeListed(KIND.scheduler, id, undefined);
  return true;
}

export function readScheduler(
  queue: Queue,
  id: string,
): { readonly schedule: Schedule; readonly dueMs: number } | null {
  const entry = queue.readListed(KIND.scheduler, id);
  return entry === undefined ? null : { schedule: JSON.parse(entry.text), dueMs: entry.score };
}

export function writeScheduler(queue: Queue, id: string, schedule: Schedule, dueMs: number): void {
  const entry = {
    list: LIST,
    score: dueMs,
    order: queue.nextOrder(),
    text: JSON.stringify(schedule),
  };
  queue.writeListed(KIND.scheduler, id, entry);
}

/** The first iteration is due at once, at the start date, or at its offset. Missed ones are skipped. */
function intervalDueMs(schedule: Schedule, previousMs: number | undefined, nowMs: number): number {
  const { every = 1, offset = 0, startDate } = schedule;
  const slotMs = Math.floor(nowMs / every) * every + offset;
  const nextSlotMs = slotMs > nowMs ? slotMs : slotMs + every;
  if (previousMs !== undefined) {
    return previousMs + every >= nowMs ? previousMs + every : nextSlotMs;
  }
  if (startDate !== undefined) return Math.max(startDate, nowMs);
  return offset <= 0 ? nowMs : nextSlotMs;
}

function addIteration(
  queue: Queue,
  id: string,
  schedule: Schedule,
  dueMs: number,
  { nowMs, opts }: Iteration,
  idMs: number = dueMs,
): string {
  const { name = "" } = schedule;
  const jobId = jobIdOf(id, idMs);
  const delay = Math.max(dueMs - nowMs, 0);
  writeScheduler(queue, id, { ...schedule, jobId }, dueMs);
  return addJob(queue, {
    id: jobId,
    name,
    body: encodeBody(name, { ...opts, jobId, delay }, schedule.data ?? "{}"),
    timestamp: nowMs,
    delay,
    priority: opts.priority,
    lifo: opts.lifo,
    repeatJobKey: id,
  });
}

/** Rounded, so that a full member lets a deploy make small changes. */
function templateKib({ data = "", opts = "" }: Schedule): number {
  return Math.floor((data.length + opts.length) / 1_024);
}

function jobIdOf(schedulerId: string, dueMs: number): string {
  return `repeat:${schedulerId}:${dueMs}`;
}
