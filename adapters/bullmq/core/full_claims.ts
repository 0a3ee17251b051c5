/**
 * Claims on a full member. They free what they can, and hold back the jobs that would only add data.
 *
 * @module
 */
import { PACE_SHARE } from "../../../store/core/reserve.ts";
import { isRestricted } from "./memory.ts";
import { removesJobs, retentionOfJob, type Retentions } from "./options.ts";
import type { Queue } from "./queue.ts";
import { retain } from "./removal.ts";

/** How long a worker waits while its jobs are held back. */
const HOLD_MS = 1_000;
/** How long it waits while the leader has more to look at. */
const CONTINUE_MS = 1;

/**
 * Applies the retention of the last finished job again. Only a finish would do so, and a queue that
 * refuses new jobs has none.
 *
 * @returns Whether there may be more to delete.
 */
export function retainOnFull(
  queue: Queue,
  workers: Retentions | undefined,
  nowMs: number,
): boolean {
  const { index, transaction: { now } } = queue;
  if (now.memory.share < 1 || now.lockMs < index.retentionDueMs) return false;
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
export function pace({ index, transaction: { now } }: Queue, hasFailed: boolean): void {
  const isPaced = hasFailed && now.memory.share >= PACE_SHARE;
  index.pacedUntilMs = isPaced ? index.pacedUntilMs ?? now.lockMs + HOLD_MS : undefined;
}

/**
 * The id of the job that a worker gets from a queue that has some, or else how many ms it waits.
 *
 * @param workers Absent for a worker of release 0.5.0. It may remove its jobs, so it gets them all.
 */
export function nextJobOf(queue: Queue, workers: Retentions | undefined): string | number {
  const { index, name, transaction: { now: { memory, lockMs } } } = queue;
  if (memory.share < PACE_SHARE) index.pacedUntilMs = undefined;
  if (lockMs < (index.pacedUntilMs ?? -Infinity)) return Math.ceil(index.pacedUntilMs! - lockMs);
  const next = workers !== undefined && isRestricted(memory, name)
    ? nextFreeingJobOf(queue, workers)
    : (queue.list("waiting").first ?? queue.list("prioritized").first)!.id;
  if (typeof next === "string" && index.pacedUntilMs !== undefined) {
    index.pacedUntilMs = lockMs + HOLD_MS;
  }
  return next;
}

/** A scheduler's job counts too, since it may be the application's clean-up. */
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
