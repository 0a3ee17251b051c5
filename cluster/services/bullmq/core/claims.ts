/**
 * How workers take jobs and keep them: claims, the limiter, locks, and the check for stalled jobs.
 *
 * @module
 */
import { nextJobOf, retainOnFull } from "./full_claims.ts";
import type { Retentions } from "./options.ts";
import type { Queue } from "./queue.ts";
import { type JobText, readJob } from "./reads.ts";
import { KIND, NO_TOKEN } from "./records.ts";
import { enqueueFirst, holderOf, lock, promoteDue } from "./transitions.ts";

/** A worker's request for a job. */
export interface Claim {
  readonly token: string;
  /** On the worker's wall clock. */
  readonly nowMs: number;
  readonly lockMs: number;
  readonly name?: string | undefined;
  /** The worker's limiter, which the queue's own overrides. */
  readonly max?: number | undefined;
  readonly durationMs?: number | undefined;
  readonly retention?: Retentions | undefined;
}

/** A job, or else how long the limiter or a full member holds the jobs back, or when the next delayed job is due. */
export interface Claimed {
  readonly id?: string;
  /** The log omits it, so the response to a retry does too. */
  readonly job?: JobText | null;
  readonly limitedMs?: number;
  readonly dueMs?: number | undefined;
  /** Whether the worker should ask again at once, as when a later command of its batch has made a job ready. */
  readonly hasMissed?: boolean;
}

/** The claims in the limiter's window, and its end on the leader's wall clock. */
type Limiter = readonly [count: number, untilMs: number];

export function claim(queue: Queue, request: Claim): Claimed {
  const { token, nowMs, name, retention = {} } = request;
  const hasDeleted = retainOnFull(queue, retention, nowMs);
  promoteDue(queue, nowMs);
  const max = Number(queue.meta.max) || request.max;
  const limitedMs = max ? limitedMsOf(queue, max) : 0;
  if (limitedMs > 0) return { limitedMs };
  if (isHeld(queue)) return {};
  if (!queue.transaction.fitsJob) return { hasMissed: true };
  if (countClaimable(queue) === 0) {
    return hasDeleted ? { hasMissed: true } : { dueMs: nextDueMs(queue) };
  }
  const next = nextJobOf(queue, retention, nowMs);
  if (typeof next === "number") return hasDeleted ? { limitedMs: 1 } : { limitedMs: next };
  const job = queue.job(next)!;
  const { fields } = job;
  if (max && fields.deferredFailure === undefined) {
    const durationMs = Math.abs(Number(queue.meta.duration ?? request.durationMs)) || 0;
    const [count, untilMs] = limiterOf(queue) ?? [0, queue.transaction.now.wallMs + durationMs];
    queue.setSetting("limiter", [count + 1, untilMs]);
  }
  queue.move(job, "active");
  if (token !== NO_TOKEN) lock(job, token, request.lockMs);
  fields.processedOn = nowMs;
  fields.attemptsStarted = (fields.attemptsStarted ?? 0) + 1;
  fields.processedBy = name ?? fields.processedBy;
  queue.events.emit("active", "jobId", job.id, "prev", "waiting");
  return { id: job.id, job: readJob(queue, job.id, true) };
}

/** Whether the queue is paused, or at its global concurrency. */
export function isHeld(queue: Queue): boolean {
  return queue.meta.paused !== undefined || isMaxed(queue);
}

export function isMaxed(queue: Queue): boolean {
  return queue.list("active").size >= Number(queue.meta.concurrency ?? Infinity);
}

/** How many jobs claims would find, apart from the limiter and delayed jobs. */
export function countClaimable(queue: Queue): number {
  return isHeld(queue) ? 0 : queue.list("waiting").size + queue.list("prioritized").size;
}

export function nextDueMs(queue: Queue): number | undefined {
  return queue.list("delayed").first?.score;
}

/** As `Queue.getRateLimitTtl`: without any maximum, -2 stands for no window. */
export function readLimiter(queue: Queue, max: number): number {
  max ||= Number(queue.meta.max);
  return max > 0 ? limitedMsOf(queue, max) : limitedMsOf(queue, 0) || -2;
}

/** Fills the limiter's window for a time, or ends it with `null`. @returns 1 if there was a window. */
export function setLimiter(queue: Queue, durationMs: number | null): number {
  const hadWindow = limiterOf(queue) !== undefined;
  const untilMs = queue.transaction.now.wallMs + (durationMs ?? 0);
  queue.setSetting("limiter", durationMs === null ? undefined : [Number.MAX_SAFE_INTEGER, untilMs]);
  return Number(hadWindow);
}

export function limitedMsOf(queue: Queue, max: number): number {
  const [count, untilMs] = limiterOf(queue) ?? [-1, 0];
  return count >= max ? untilMs - queue.transaction.now.wallMs : 0;
}

/** Stores the new length, which a later leader must know. @returns 1 if the token holds the lock. */
export function extendLock(queue: Queue, id: string, token: string, durationMs: number): number {
  const job = queue.job(id);
  if (job === undefined || holderOf(job) !== token) return 0;
  lock(job, token, durationMs);
  return 1;
}

/** Renews locks without a change. @returns The ids of the jobs whose locks are lost. */
export function renewLocks(
  queue: Queue,
  locks: readonly (readonly [id: string, token: string])[],
  durationMs: number,
): string[] {
  return locks.flatMap(([id, token]) => {
    const job = queue.job(id);
    if (job === undefined || holderOf(job) !== token) return [id];
    queue.index.lockedUntilMs.set(id, queue.transaction.now.lockMs + durationMs);
    return [];
  });
}

/** Returns the jobs to the line that have no lock, and were already active at the previous check. */
export function recoverStalled(queue: Queue, maxStalls: number, intervalMs: number): string[] {
  const { index, transaction } = queue;
  if (transaction.now.lockMs < index.stallCheckDueMs) return [];
  const ids: string[] = [];
  for (const { id, order } of queue.list("active").from()) {
    if (order > index.stallCheckOrder) break;
    if ((index.lockedUntilMs.get(id) ?? 0) > transaction.now.lockMs) continue;
    // The check is not over, so its worker repeats it at once.
    if (ids.length > 0 && !transaction.mayVisit()) return ids;
    const job = queue.job(id)!;
    if (holderOf(job) !== undefined) continue;
    const { fields } = job;
    fields.stalledCounter = (fields.stalledCounter ?? 0) + 1;
    const isScheduled = fields.repeatJobKey !== undefined &&
      queue.read(KIND.scheduler, fields.repeatJobKey) !== null;
    if (fields.stalledCounter > maxStalls && !isScheduled) {
      fields.deferredFailure = "job stalled more than allowable limit";
    }
    enqueueFirst(job, "active");
    queue.events.emit("stalled", "jobId", id);
    ids.push(id);
  }
  index.stallCheckDueMs = transaction.now.lockMs + intervalMs;
  index.stallCheckOrder = transaction.leader.lastOrder;
  return ids;
}

function limiterOf(queue: Queue): Limiter | undefined {
  const limiter = queue.setting<Limiter>("limiter");
  return limiter && limiter[1] > queue.transaction.now.wallMs ? limiter : undefined;
}
