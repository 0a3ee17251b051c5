/**
 * BullMQ's `deduplication` option: an id names one job, until that finishes or a time has passed.
 *
 * @module
 */
import type { Job, Queue } from "./queue.ts";
import { KIND } from "./records.ts";

/** The job that holds a deduplication id. */
export interface Holder {
  readonly jobId: string;
  /** On the leader's wall clock. Without it, the id is free once the job has finished. */
  readonly untilMs?: number | undefined;
  /** With `keepLastIfActive`, the last duplicate that arrived while the job was active. */
  readonly next?: unknown;
  /** In the marker of a job from Redis, its checksum at the time of the copy. */
  readonly checksum?: number;
}

export function holderOfId(queue: Queue, id: string): Holder | undefined {
  const text = queue.read(KIND.deduplication, id);
  const holder: Holder | undefined = text === null ? undefined : JSON.parse(text);
  return (holder?.untilMs ?? Infinity) > queue.transaction.now.wallMs ? holder : undefined;
}

/** `undefined` frees the id. */
export function setHolder(queue: Queue, id: string, holder: Holder | undefined): void {
  queue.write(KIND.deduplication, id, JSON.stringify(holder) ?? null, holder?.untilMs);
}

/** @param jobId If given, only this job's id is freed. @returns The number of freed ids. */
export function freeId(queue: Queue, id: string, jobId: string | null): number {
  const holder = holderOfId(queue, id);
  if (holder === undefined || (jobId !== null && holder.jobId !== jobId)) return 0;
  setHolder(queue, id, undefined);
  return 1;
}

/** Frees the id of a finished job, unless it lasts for a time. @returns The duplicate to add now. */
export function freeAfterFinish({ queue, id, fields: { deduplicationId } }: Job): unknown {
  const holder = deduplicationId === undefined ? undefined : holderOfId(queue, deduplicationId);
  if (holder?.jobId !== id || holder.untilMs !== undefined) return undefined;
  setHolder(queue, deduplicationId!, undefined);
  return holder.next;
}
