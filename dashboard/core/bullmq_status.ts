/**
 * What a partition's leader reports of BullMQ's queues.
 *
 * @module
 */

/** The states of BullMQ's jobs, by its names. */
export const BULLMQ_STATES = [
  "waiting",
  "prioritized",
  "delayed",
  "waiting-children",
  "active",
  "completed",
  "failed",
] as const;

/** One of BullMQ's queues. */
export interface BullmqQueueStatus {
  /** With BullMQ's prefix, as in `bull:mail`. */
  readonly name: string;
  /** Finished jobs count while they are kept. */
  readonly counts: Readonly<Record<typeof BULLMQ_STATES[number], number>>;
  readonly isPaused: boolean;
  /** In members and clients. */
  readonly workers: number;
  /** Its share of the memory budget, without replicas. */
  readonly memoryBytes: number;
}

/** A queue as its leader counts it, before the inventory adds its memory. */
export type BullmqQueueCounts = Omit<BullmqQueueStatus, "memoryBytes">;
