/**
 * The commands that change jobs or a queue from outside an attempt.
 *
 * @module
 */
import { maxUtf8Length, utf8Length } from "../../../../kit/pure/utf8_length.ts";
import { link, linkOf, parentOf } from "./children.ts";
import { FAILURE, type Failure } from "./failures.ts";
import { isExhausted, storedJson } from "./memory.ts";
import type { Job, Queue } from "./queue.ts";
import { type FinishedState, type JobState, KIND, withData } from "./records.ts";
import { delayUntil, enqueue, promote } from "./transitions.ts";

/** A full member takes this much for any job. */
const SMALL_PROGRESS_LENGTH = 32;

/** Options of {@link retryFinished}. */
export interface Retry {
  readonly isFirst: boolean;
  readonly resetsAttemptsMade: boolean;
  readonly resetsAttemptsStarted: boolean;
}

export function setData(queue: Queue, id: string, data: string): Failure | null {
  const job = queue.job(id);
  if (job === undefined) return FAILURE.noJob;
  const old = queue.read(KIND.body, id)!;
  const body = withData(old, data);
  const isRefused = !mayGrow(job) || isExhausted(queue.transaction.now.memory);
  if (isRefused && utf8Length(body) > utf8Length(old)) return FAILURE.full;
  queue.write(KIND.body, id, body);
  return null;
}

export function setProgress(queue: Queue, id: string, progress: string): Failure | null {
  const job = queue.job(id);
  if (job === undefined) return FAILURE.noJob;
  const old = job.fields.progress;
  if (!mayGrow(job) && progress.length > Math.max(old?.length ?? 0, SMALL_PROGRESS_LENGTH)) {
    return FAILURE.full;
  }
  job.fields.progress = storedJson(queue.transaction.now.memory, progress, old);
  queue.transaction.spend(maxUtf8Length(job.fields.progress));
  queue.save(job);
  queue.events.emit("progress", "jobId", id, "data", progress);
  return null;
}

export function setDelay(queue: Queue, id: string, delayMs: number, nowMs: number): Failure | null {
  const job = jobIn(queue, id, "delayed");
  if (typeof job === "number") return job;
  job.fields.delay = delayMs;
  delayUntil(job, nowMs + delayMs);
  return null;
}

export function setPriority(
  queue: Queue,
  id: string,
  priority: number,
  isFirst: boolean,
): Failure | null {
  const job = queue.job(id);
  if (job === undefined) return FAILURE.noJob;
  job.fields.priority = priority || undefined;
  queue.save(job);
  if (job.place!.list === "waiting" || job.place!.list === "prioritized") {
    queue.move(job, priority ? "prioritized" : "waiting", priority, isFirst);
  }
  return null;
}

export function promoteJob(queue: Queue, id: string): Failure | null {
  const job = queue.job(id);
  if (job?.place?.list !== "delayed") return FAILURE.otherState;
  promote(job);
  return null;
}

export function retryFinished(
  queue: Queue,
  id: string,
  state: FinishedState,
  { isFirst, resetsAttemptsMade, resetsAttemptsStarted }: Retry,
): Failure | null {
  const job = jobIn(queue, id, state);
  if (typeof job === "number") return job;
  if (resetsAttemptsMade) job.fields.attemptsMade = undefined;
  if (resetsAttemptsStarted) job.fields.attemptsStarted = undefined;
  reopen(job, state);
  enqueue(job, state, isFirst);
  return null;
}

/** Puts a page of the jobs of a state in line, up to a score. @returns Whether there may be more. */
export function enqueueAll(
  queue: Queue,
  state: FinishedState | "delayed",
  maxScore: number,
): boolean {
  for (const { id, score } of queue.list(state).from()) {
    if (score > maxScore) break;
    if (!queue.transaction.mayVisit()) return true;
    const job = queue.job(id)!;
    if (state !== "delayed") reopen(job, state);
    enqueue(job, state);
  }
  return false;
}

export function setPaused(queue: Queue, isPaused: boolean): Failure | null {
  if (setMeta(queue, [["paused", isPaused ? "1" : null]]) < 0) return FAILURE.full;
  queue.events.emit(isPaused ? "paused" : "resumed");
  return null;
}

/** `null` deletes a field. @returns The number of fields that were added or deleted. */
export function setMeta(
  queue: Queue,
  fields: readonly (readonly [name: string, value: string | null])[],
): number {
  const meta = new Map(Object.entries(queue.meta));
  const { size } = meta;
  if (fields.every(([name, value]) => (meta.get(name) ?? null) === value)) return 0;
  // A queue with jobs must still be paused and obliterated.
  if (queue.isFull && size === 0 && queue.index.isEmpty) return FAILURE.full;
  for (const [name, value] of fields) {
    if (value === null) meta.delete(name);
    else meta.set(name, value);
  }
  queue.setSetting("meta", meta.size === 0 ? undefined : Object.fromEntries(meta));
  return Math.abs(meta.size - size);
}

/** @param fields Names and values in turn. @returns The event's id. */
export function publish(
  queue: Queue,
  event: string,
  fields: readonly string[],
  maxEvents: number,
): string | Failure {
  if (queue.isFull) return FAILURE.full;
  queue.events.emit(event, ...fields);
  queue.events.limit(maxEvents);
  return queue.events.lastId;
}

/** A full member still lets an active job grow, which would fail otherwise. */
function mayGrow({ queue, place }: Job): boolean {
  return !queue.isFull || place!.list === "active";
}

function jobIn(queue: Queue, id: string, state: JobState): Job | Failure {
  const job = queue.job(id);
  return job === undefined ? FAILURE.noJob : job.place!.list === state ? job : FAILURE.otherState;
}

/** Its parent waits for it again. */
function reopen(job: Job, state: FinishedState): void {
  const { fields } = job, parent = parentOf(job);
  if (parent !== undefined && linkOf(parent, job) !== undefined) link(parent, job, "unprocessed");
  fields.finishedOn = fields.processedOn = undefined;
  fields[state === "completed" ? "returnvalue" : "failedReason"] = undefined;
}
