/**
 * Claims on a full member. They free what they can, and hold back the jobs that would only add data.
 *
 * @module
 */
import { THRESHOLDS } from "../../../store/core/memory/thresholds.ts";
import { isExhausted, isRestricted } from "./memory.ts";
import { removesJobs, retentionOfJob, type Retentions } from "./options.ts";
import type { Job, Queue } from "./queue.ts";
import { retain } from "./removal.ts";
import { readScheduler } from "./schedulers.ts";

/** How long a worker waits while its jobs are held back. */
const HOLD_MS = 1_000;
/** How long it waits while the leader has more to look at. */
const CONTINUE_MS = 1;
/** Between failing jobs once nothing should grow. Only one that succeeds can end that. */
const EXHAUSTED_PACE_MS = 10_000;
/** A claim looks at no more. Those that have ended stay due. */
const MAX_DUE_SCHEDULERS = 100;

/**
 * Applies the retention of the last finished job again. Only a finish would do so, and a queue that
 * refuses new jobs has none.
 *
 * @returns Whether there may be more to delete.
 */
export function retainOnFull(
  queue: Queue,
  workers: Retentions,
  nowMs: number,
): boolean {
  const { index, transaction: { now } } = queue;
  if (now.memory.share < THRESHOLDS.full || now.lockMs < index.retentionDueMs) return false;
  let deleted = 0;
  for (const state of ["completed", "failed"] as const) {
    const { last } = queue.list(state);
    if (last === undefined) continue;
    deleted += retain(queue, state, retentionOfJob(queue, last.id, state, workers), nowMs);
  }
  if (deleted === 0) index.retentionDueMs = now.lockMs + HOLD_MS;
  return deleted > 0;
}

/** Notes the end of an attempt. A failure adds data even if its texts are dropped. */
export function pace(
  { queue: { index, transaction: { now } }, fields }: Job,
  hasFailed: boolean,
): void {
  if (fields.repeatJobKey !== undefined) return;
  const isPaced = hasFailed && now.memory.share >= THRESHOLDS.paceFailingJobs;
  index.pacedSinceMs = isPaced ? index.pacedSinceMs ?? now.lockMs : undefined;
}

/**
 * The id of the job that a worker gets from a queue that has some, or else how many ms it waits.
 *
 * @param nowMs On the worker's wall clock.
 */
export function nextJobOf(
  queue: Queue,
  workers: Retentions,
  nowMs: number,
): string | number {
  const { index, name, transaction: { now: { memory, lockMs } } } = queue;
  const isHeldBack = isRestricted(memory, name);
  const scheduled = isHeldBack && !index.hasPreferred ? dueIterationOf(queue, nowMs) : undefined;
  index.hasPreferred = scheduled !== undefined;
  if (scheduled !== undefined) return scheduled;
  if (memory.share < THRESHOLDS.paceFailingJobs) index.pacedSinceMs = undefined;
  const intervalMs = isExhausted(memory) ? EXHAUSTED_PACE_MS : HOLD_MS;
  const waitMs = (index.pacedSinceMs ?? -Infinity) + intervalMs - lockMs;
  if (waitMs > 0) return Math.min(Math.ceil(waitMs), HOLD_MS);
  const next = isHeldBack
    ? nextFreeingJobOf(queue, workers)
    : (queue.list("waiting").first ?? queue.list("prioritized").first)!.id;
  if (typeof next === "string" && index.pacedSinceMs !== undefined) index.pacedSinceMs = lockMs;
  return next;
}

/** It goes first, since it may be the application's clean-up, and the jobs before it may all fail. */
function dueIterationOf(queue: Queue, nowMs: number): string | undefined {
  let left = MAX_DUE_SCHEDULERS;
  for (const { id, score } of queue.list("schedulers").from()) {
    if (score > nowMs || left-- === 0 || !queue.transaction.hasRoom) return undefined;
    const { schedule: { jobId, data = "" } } = readScheduler(queue, id)!;
    queue.transaction.spend(data.length);
    const state = queue.job(jobId!)?.place?.list;
    if (state === "waiting" || state === "prioritized") return jobId;
  }
  return undefined;
}

/** Also finds a scheduler's job that is no longer its latest, such as a retry. */
function nextFreeingJobOf(queue: Queue, workers: Retentions): string | number {
  const { index: { passedOver }, transaction } = queue;
  const isRemover = removesJobs(workers.completed ?? {});
  let isFirst = true;
  for (const list of ["waiting", "prioritized"]) {
    const places = passedOver.get(list) ?? new Map();
    passedOver.set(list, places);
    for (const member of queue.list(list).from(places.get(isRemover))) {
      if (!isFirst && !transaction.mayVisit()) return CONTINUE_MS;
      isFirst = false;
      const { id } = member;
      if (removesJobs(retentionOfJob(queue, id, "completed", workers))) return id;
      if (id.startsWith("repeat:") && queue.job(id)!.fields.repeatJobKey !== undefined) return id;
      places.set(isRemover, member);
    }
  }
  return HOLD_MS;
}
