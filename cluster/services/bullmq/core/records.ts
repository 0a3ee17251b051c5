/**
 * How BullMQ's queues are stored. An entry's key is its queue, kind and name. A listed entry begins
 * with its list and its place there, from which a new leader rebuilds all indexes.
 *
 * A queue's name includes BullMQ's prefix, as in `bull:mail`. Fields have BullMQ's names, and its
 * times are in ms on the caller's wall clock.
 *
 * @module
 */
import { BULLMQ_STATES } from "../../../../dashboard/core/bullmq_status.ts";
import { BULLMQ } from "../../../store/core/keys.ts";
import type { Place } from "./ordered_set.ts";

/** The kinds of entries. Those in upper case are listed. */
export const KIND = {
  /** A job's `[name, opts]`, a newline and its data, which no attempt replicates again. The name is its id. */
  body: "b",
  /** {@link JobFields}, listed by {@link JobState}. */
  job: "J",
  /** The name is the job's id, NUL and the row's number. */
  log: "l",
  /** A child's result, listed by {@link ChildState}. The name joins the parent's id, the child's queue and its id by NUL. */
  child: "C",
  /** `{ jobId, untilMs?, next? }` for a deduplication id, or the mark of a job copied from Redis. It may expire. */
  deduplication: "d",
  /** A scheduler's options and next `jobId` as JSON, listed by the time of the next iteration. */
  scheduler: "S",
  /**
   * The events of one change, as `[[event, field, value, …], …]`. The name is the number of the first, and
   * the place is the id of the last. Once all are trimmed, an entry without events keeps that id.
   */
  events: "E",
  /** The queue's `id`, `meta`, `limiter`, `copy` or a metric, as JSON. */
  setting: "q",
} as const;

export type Kind = typeof KIND[keyof typeof KIND];

export const JOB_STATES: typeof BULLMQ_STATES = BULLMQ_STATES;
export type JobState = typeof JOB_STATES[number];
export type FinishedState = "completed" | "failed";

export const CHILD_STATES = ["unprocessed", "processed", "ignored", "failed"] as const;
export type ChildState = typeof CHILD_STATES[number];

/** The token of a caller that takes no lock, and overrides any. */
export const NO_TOKEN = "0";

/** A job's parent, and what the job's failure does to it. */
export interface Parent {
  readonly id: string;
  readonly queueKey: string;
  /** `failParentOnFailure` */
  readonly fpof?: boolean;
  /** `continueParentOnFailure` */
  readonly cpof?: boolean;
  /** `ignoreDependencyOnFailure` */
  readonly idof?: boolean;
  /** `removeDependencyOnFailure` */
  readonly rdof?: boolean;
}

/** What changes in a job's life. */
export interface JobFields {
  timestamp: number;
  delay?: number | undefined;
  priority?: number | undefined;
  attemptsStarted?: number | undefined;
  attemptsMade?: number | undefined;
  stalledCounter?: number | undefined;
  processedOn?: number | undefined;
  finishedOn?: number | undefined;
  processedBy?: string | undefined;
  /** JSON, like `returnvalue` and `stacktrace`. */
  progress?: string | undefined;
  returnvalue?: string | undefined;
  stacktrace?: string | undefined;
  failedReason?: string | undefined;
  /** Why the next worker must fail the job instead of running it. */
  deferredFailure?: string | undefined;
  repeatJobKey?: string | undefined;
  deduplicationId?: string | undefined;
  parent?: Parent | undefined;
  /** Only its length is stored, so that renewals need no change and no clocks are compared. */
  lock?: readonly [token: string, durationMs: number] | undefined;
  /** The numbers of its log rows. */
  logs?: readonly [first: number, end: number] | undefined;
}

/** The value of a listed entry. */
export interface Listed extends Place {
  readonly list: string;
  readonly text: string;
}

/** The longest start of a listed entry, before its `text`. */
export const MAX_HEADER_BYTES = 80;

/** Of names and ids. They are parts of keys, which NUL separates. */
export const MAX_NAME_LENGTH = 4_096;

export function isName(value: unknown): boolean {
  return typeof value === "string" && value.length <= MAX_NAME_LENGTH && !value.includes("\0");
}

export function entryKey(queue: string, kind: Kind, name: string): string {
  return `${BULLMQ}${queue}\0${kind}${name}`;
}

export function parseEntryKey(key: string): { queue: string; kind: Kind; name: string } {
  const end = key.indexOf("\0", BULLMQ.length);
  const kind = key[end + 1] as Kind;
  return { queue: key.slice(BULLMQ.length, end), kind, name: key.slice(end + 2) };
}

export function isListed(kind: Kind): boolean {
  return kind <= "Z";
}

export function encodeListed({ list, score, order, text }: Listed): string {
  return `${list} ${score} ${order} ${text}`;
}

export function decodeListed(value: string): Listed {
  const score = value.indexOf(" ") + 1;
  const order = value.indexOf(" ", score) + 1;
  const text = value.indexOf(" ", order) + 1;
  return {
    list: value.slice(0, score - 1),
    score: Number(value.slice(score, order - 1)),
    order: Number(value.slice(order, text - 1)),
    text: value.slice(text),
  };
}

/** As on Redis, an option that is `null` is left out. A replacer is slow, and seldom needed. */
export function encodeOptions(value: unknown): string {
  const text = JSON.stringify(value);
  return text.includes(":null") ? JSON.stringify(value, (_, part) => part ?? undefined) : text;
}

/** @param data JSON. */
export function encodeBody(name: unknown, opts: unknown, data: string): string {
  return `${encodeOptions([name, opts])}\n${data}`;
}

export function decodeBody(body: string): { name: string; opts: object; data: string } {
  const end = body.indexOf("\n");
  const [name, opts] = JSON.parse(body.slice(0, end));
  return { name: name ?? undefined, opts, data: body.slice(end + 1) };
}

export function withData(body: string, data: string): string {
  return body.slice(0, body.indexOf("\n") + 1) + data;
}

/** The key that decides a queue's partition: its `{tag}`, by the rule of Redis Cluster, or one for all others. */
export function placementOf(queue: string): string {
  const start = queue.indexOf("{") + 1;
  const end = start === 0 ? 0 : queue.indexOf("}", start);
  return end > start ? queue.slice(start, end) : "bullmq";
}

/** An entry's value for another cluster, where no worker holds a lock. */
export function withoutLock(key: string, value: string): string {
  if (parseEntryKey(key).kind !== KIND.job) return value;
  const listed = decodeListed(value);
  const text = JSON.stringify({ ...JSON.parse(listed.text), lock: undefined });
  return encodeListed({ ...listed, text });
}
