/**
 * The moves between states that several commands share, with their events.
 *
 * @module
 */
import { FAILURE, type Failure } from "./failures.ts";
import type { Job, Queue } from "./queue.ts";
import { type JobState, NO_TOKEN } from "./records.ts";

/** Puts a job in line. @param isFirst Applies only to a job without a priority. */
export function enqueue(job: Job, previous?: JobState, isFirst: boolean = false): void {
  const { queue, id, fields: { priority } } = job;
  if (priority) queue.move(job, "prioritized", priority);
  else queue.move(job, "waiting", 0, isFirst);
  if (previous === undefined) queue.events.emit("waiting", "jobId", id);
  else queue.events.emit("waiting", "jobId", id, "prev", previous);
}

/** Puts a job in line before all others, whatever its priority. */
export function enqueueFirst(job: Job, previous: JobState): void {
  job.queue.move(job, "waiting", 0, true);
  job.queue.events.emit("waiting", "jobId", job.id, "prev", previous);
}

export function delayUntil(job: Job, dueMs: number): void {
  job.queue.move(job, "delayed", dueMs);
  job.queue.events.emit("delayed", "jobId", job.id, "delay", String(dueMs));
}

export function promote(job: Job): void {
  job.fields.delay = undefined;
  enqueue(job, "delayed");
}

/** Promotes the delayed jobs that are due. The rest of a long list follows with later claims. */
export function promoteDue(queue: Queue, nowMs: number): void {
  const { transaction } = queue;
  let hasPromoted = false;
  for (const { id, score } of queue.list("delayed").from()) {
    if (score > nowMs) return;
    if (!(hasPromoted ? transaction.mayVisit() : transaction.fitsJob)) return;
    promote(queue.job(id)!);
    hasPromoted = true;
  }
}

export function lock(job: Job, token: string, durationMs: number): void {
  const { queue } = job;
  queue.index.lockedUntilMs.set(job.id, queue.transaction.now.lockMs + durationMs);
  job.fields.lock = [token, durationMs];
  queue.save(job);
}

/** The token of a job's lock, unless that has expired. A new leader starts each lock again. */
export function holderOf({ queue, id, fields: { lock } }: Job): string | undefined {
  if (lock === undefined) return undefined;
  const untilMs = queue.index.lockedUntilMs.get(id) ?? lock[1];
  return untilMs > queue.transaction.now.lockMs ? lock[0] : undefined;
}

/** Why the holder of a token may not end a job's attempt. */
export function refusalOf(job: Job, token: string): Failure | undefined {
  const holder = holderOf(job);
  if (token !== NO_TOKEN && holder !== token) {
    return holder === undefined ? FAILURE.noLock : FAILURE.otherLock;
  }
  return job.place!.list === "active" ? undefined : FAILURE.otherState;
}
