/**
 * What the queues may store while a member with their replica is near or above its memory budget.
 *
 * @module
 */
import { THRESHOLDS } from "../../../store/core/memory/thresholds.ts";

/** Ends a shortened string, and stands for a dropped one. */
export const SHORTENED = "[shortened: memory budget full]";
/** The JSON that replaces a result or a progress. */
const NOT_STORED = '"[not stored: memory budget full]"';

/** The memory of the members with a replica of the partition. */
export interface Memory {
  /** Of the leader. */
  readonly budgetBytes: number;
  /** The partitions with BullMQ's data on the leader. */
  readonly partitions: number;
  /** The highest usage as a share of a member's budget. It is 0 while all have enough room. */
  readonly share: number;
  /** Whether a full member refuses the queue's new jobs. */
  isFull(queue: string): boolean;
  /** Whether the queue is among those that have filled a member. */
  isLarge(queue: string): boolean;
}

/** What a job may keep of its failures and its log. */
export interface Allowance {
  /** In characters, of a reason or a log row. */
  readonly textLength: number;
  /** In characters, of the latest stack trace. */
  readonly traceLength: number;
  readonly logRows: number;
}

const SHORT: Allowance = { textLength: 200, traceLength: 400, logRows: 10 };
const MINIMAL: Allowance = { textLength: 60, traceLength: 0, logRows: 0 };

/** Whether nothing may grow any more. */
export function isExhausted({ share }: Memory): boolean {
  return share >= THRESHOLDS.exhausted;
}

/** Whether a queue yields only the jobs that can free memory. */
export function isRestricted(memory: Memory, queue: string): boolean {
  return memory.share >= THRESHOLDS.reserveEnd && (isExhausted(memory) || memory.isLarge(queue));
}

/** `undefined`: nothing is shortened. */
export function allowanceOf(memory: Memory, queue: string): Allowance | undefined {
  return !memory.isFull(queue) ? undefined : isRestricted(memory, queue) ? MINIMAL : SHORT;
}

export function shortened(text: string, maxLength: number, marker: string = SHORTENED): string {
  if (text.length <= maxLength + 1 + marker.length) return text;
  return `${text.slice(0, maxLength).toWellFormed()} ${marker}`;
}

/** Keeps the start of the latest of a job's stack traces, which are a JSON array. */
export function shortenedTraces(
  json: string,
  maxLength: number,
  marker: string = SHORTENED,
): string {
  if (json.length <= maxLength + marker.length) return json;
  let latest = "";
  try {
    latest = String(JSON.parse(json).at(-1)).slice(0, maxLength).toWellFormed();
  } catch {
    // The marker alone is still an array of traces.
  }
  return JSON.stringify([`${latest} ${marker}`.trimStart()]);
}

/** A result or a progress as it is stored, in place of `old`. */
export function storedJson(memory: Memory, json: string, old: string = ""): string {
  const grows = json.length > Math.max(old.length, NOT_STORED.length);
  return grows && isExhausted(memory) ? NOT_STORED : json;
}
