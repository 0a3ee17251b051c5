/**
 * The commands that end a job's attempt. Each needs the token of its lock.
 *
 * @module
 */
import { maxUtf8Length } from "../../../../kit/pure/utf8_length.ts";
import { addJob, type NewJob } from "./add.ts";
import { countChildren, type JobAddress, linkOf, reportToParent } from "./children.ts";
import { type Claim, claim, type Claimed, isHeld, limitedMsOf } from "./claims.ts";
import { freeAfterFinish } from "./deduplication.ts";
import { FAILURE, type Failure } from "./failures.ts";
import { pace } from "./full_claims.ts";
import { trimLogs } from "./logs.ts";
import { allowanceOf, isRestricted, shortened, shortenedTraces, storedJson } from "./memory.ts";
import type { Retention } from "./options.ts";
import { countFinish } from "./metrics.ts";
import type { Job, Queue } from "./queue.ts";
import type { FinishedState } from "./records.ts";
import { discard, fitsOneStep, retain } from "./removal.ts";
import { UNFINISHED } from "./transaction.ts";
import { delayUntil, enqueue, promoteDue, refusalOf } from "./transitions.ts";

/** The attempt that ends. */
export interface Attempt {
  readonly id: string;
  readonly token: string;
  /** On the worker's wall clock. */
  readonly nowMs: number;
  readonly failedReason?: string | undefined;
  readonly stacktrace?: string | undefined;
}

/** How a job finishes. */
export interface Finish {
  readonly state: FinishedState;
  /** The result as JSON, or why it failed. */
  readonly text: string;
  readonly retention: Retention;
  readonly maxAttempts: number;
  /** Of the metrics; 0 keeps none. */
  readonly maxPoints: number;
}

export function finish(
  queue: Queue,
  attempt: Attempt,
  { state, text, retention, maxAttempts, maxPoints }: Finish,
  next: Claim | null,
): Claimed | Failure | null | typeof UNFINISHED {
  const { id, nowMs } = attempt;
  const job = queue.job(id);
  if (job === undefined) return FAILURE.noJob;
  if (state === "completed") {
    if (countChildren(job, "unprocessed") > 0) return FAILURE.pendingChildren;
    if (countChildren(job, "failed") > 0) return FAILURE.failedChildren;
  }
  const refusal = refusalOf(job, attempt.token);
  if (refusal !== undefined) return refusal;
  const { memory } = queue.transaction.now;
  // A scheduler goes on adding jobs, and still has their data.
  const isSurplus = job.fields.repeatJobKey !== undefined && isRestricted(memory, queue.name);
  const isKept = !((retention.count === 0 || isSurplus) && fitsOneStep(job));
  if (!isKept && !trimLogs(job, 0)) return UNFINISHED;
  const stored = state === "completed" ? storedJson(memory, text) : storedReason(queue, text);
  const duplicate = freeAfterFinish(job) as NewJob | undefined;
  if (duplicate !== undefined) addJob(queue, { ...duplicate, timestamp: nowMs });
  reportToParent(job, state === "failed", stored, nowMs);
  const attemptsMade = countAttempt(job, attempt);
  const field = state === "completed" ? "returnvalue" : "failedReason";
  pace(job, state === "failed" && isKept);
  if (!isKept) discard(job);
  else {
    job.fields[field] = stored;
    queue.transaction.spend(maxUtf8Length(stored));
    job.fields.finishedOn = nowMs;
    if (state === "failed") job.fields.deferredFailure = undefined;
    queue.move(job, state, nowMs);
    retain(queue, state, retention, nowMs);
  }
  queue.events.emit(state, "jobId", id, field, text, "prev", "active");
  if (state === "failed" && attemptsMade >= maxAttempts) {
    queue.events.emit("retries-exhausted", "jobId", id, "attemptsMade", String(attemptsMade));
  }
  if (maxPoints > 0) countFinish(queue, state, nowMs, maxPoints);
  const claimed = next && claim(queue, next);
  const hasNews = claimed !== null &&
    (Boolean(claimed.limitedMs ?? claimed.dueMs) || isHeld(queue));
  const isIdle = ["waiting", "prioritized", "active"].every((list) => queue.list(list).size === 0);
  if (isIdle && !hasNews) queue.events.emit("drained");
  return claimed;
}

/** @param isCounted Whether the attempt counts as made. */
export function postpone(
  queue: Queue,
  attempt: Attempt,
  delayMs: number,
  isCounted: boolean,
  next: Claim | null,
): Claimed | Failure | null {
  const job = heldJob(queue, attempt);
  if (typeof job === "number") return job;
  if (isCounted) countFailure(job, attempt);
  job.fields.delay = delayMs;
  delayUntil(job, attempt.nowMs + delayMs);
  return next && claim(queue, next);
}

/** Puts a failed job in line again at once, behind the delayed jobs that are due. */
export function retryNow(queue: Queue, attempt: Attempt, isFirst: boolean): Failure | null {
  const job = heldJob(queue, attempt);
  promoteDue(queue, attempt.nowMs);
  if (typeof job === "number") return job;
  countFailure(job, attempt);
  enqueue(job, "active", isFirst);
  return null;
}

/** Returns a job to the front of its priority. @returns How long the limiter's window lasts. */
export function giveBack(queue: Queue, attempt: Attempt): number {
  const job = heldJob(queue, attempt);
  if (typeof job === "number") return job;
  const { priority } = job.fields;
  queue.move(job, priority ? "prioritized" : "waiting", priority, true);
  queue.events.emit("waiting", "jobId", job.id, "prev", "active");
  return limitedMsOf(queue, 0);
}

/** @param child If given, the job waits only if this child is unprocessed. @returns 1 if it waits. */
export function awaitChildren(queue: Queue, attempt: Attempt, child: JobAddress | null): number {
  const job = queue.job(attempt.id);
  if (job === undefined) return FAILURE.noJob;
  if (countChildren(job, "failed") > 0) return FAILURE.failedChildren;
  const named = child && queue.transaction.queue(child.queue).job(child.id);
  const isPending = child === null
    ? countChildren(job, "unprocessed") > 0
    : named && linkOf(job, named) === "unprocessed";
  if (!isPending) return 0;
  const refusal = refusalOf(job, attempt.token);
  if (refusal !== undefined) return refusal;
  queue.move(job, "waiting-children", attempt.nowMs);
  queue.events.emit("waiting-children", "jobId", job.id, "prev", "active");
  return 1;
}

function heldJob(queue: Queue, { id, token }: Attempt): Job | Failure {
  const job = queue.job(id);
  return job === undefined ? FAILURE.noJob : refusalOf(job, token) ?? job;
}

function countFailure(job: Job, attempt: Attempt): void {
  pace(job, true);
  countAttempt(job, attempt);
}

function countAttempt({ queue, fields }: Job, { failedReason, stacktrace }: Attempt): number {
  if (failedReason !== undefined) fields.failedReason = storedReason(queue, failedReason);
  if (stacktrace !== undefined) {
    const allowance = allowanceOf(queue.transaction.now.memory, queue.name);
    fields.stacktrace = allowance ? shortenedTraces(stacktrace, allowance.traceLength) : stacktrace;
  }
  if (failedReason !== undefined || stacktrace !== undefined) {
    queue.transaction.spend(
      maxUtf8Length(fields.failedReason ?? "") + maxUtf8Length(fields.stacktrace ?? ""),
    );
  }
  return fields.attemptsMade = (fields.attemptsMade ?? 0) + 1;
}

function storedReason({ name, transaction }: Queue, reason: string): string {
  return shortened(reason, allowanceOf(transaction.now.memory, name)?.textLength ?? Infinity);
}
