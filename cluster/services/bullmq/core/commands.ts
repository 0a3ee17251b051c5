/**
 * All commands, with the shapes of their arguments. On the wire a command is `[name, queue, ...arguments]`.
 *
 * @module
 */
import {
  count,
  flag,
  integer,
  listOf,
  nullable,
  number,
  oneOf,
  optional,
  record,
  type Shape,
  text,
  tuple,
} from "../../../../kit/pure/shapes.ts";
import { addFlow, addJobs } from "./add.ts";
import { awaitChildren, finish, giveBack, postpone, retryNow } from "./attempts.ts";
import * as claims from "./claims.ts";
import { copyJobs, readCopied } from "./copies.ts";
import { freeId, holderOfId } from "./deduplication.ts";
import * as edits from "./edits.ts";
import { addLog, clearLogs, readLogs } from "./logs.ts";
import { readMetrics } from "./metrics.ts";
import type { Queue } from "./queue.ts";
import { countJobs, countPriorities, readChildren, readJob, readRange } from "./reads.ts";
import { CHILD_STATES, isName as name, JOB_STATES } from "./records.ts";
import * as removal from "./removal.ts";
import * as schedulers from "./schedulers.ts";

/** A command's function, and the check of its arguments. */
export interface Command<Args extends readonly unknown[] = never, Result = unknown> {
  readonly run: (queue: Queue, ...args: Args) => Result;
  readonly accepts: Shape;
}

function command<Args extends readonly unknown[], Result>(
  run: (queue: Queue, ...args: Args) => Result,
  ...shapes: { readonly [Position in keyof Args]: Shape }
): Command<Args, Result> {
  return { run, accepts: tuple(...shapes) };
}

const FINISHED = oneOf("completed", "failed");
const LIST = oneOf(...JOB_STATES, "schedulers", "paused");
const NEW_JOB = record({
  id: optional(name),
  name: text,
  body: text,
  timestamp: number,
  delay: optional(number),
  priority: optional(integer),
  parent: optional(record({ id: name, queueKey: name })),
  deduplication: optional(record({ id: name, ttl: optional(number) })),
  repeatJobKey: optional(name),
});
const RETENTION = record({
  count: optional(number),
  age: optional(number),
  limit: optional(number),
});
const CLAIM = record({
  token: text,
  nowMs: number,
  lockMs: number,
  name: optional(text),
  max: optional(number),
  durationMs: optional(number),
  retention: optional(record({ completed: optional(RETENTION), failed: optional(RETENTION) })),
});
const ATTEMPT = record({
  id: name,
  token: text,
  nowMs: number,
  failedReason: optional(text),
  stacktrace: optional(text),
});
const FINISH = record({
  state: FINISHED,
  text,
  retention: RETENTION,
  maxAttempts: number,
  maxPoints: count,
});
const SCHEDULE = record({
  name: optional(text),
  every: optional((value) => number(value) && (value as number) >= 1),
  offset: optional(number),
  startDate: optional(number),
  data: optional(text),
});
const ITERATION = record({
  dueMs: number,
  nowMs: number,
  data: text,
  opts: record({ priority: optional(integer) }),
});
const ABSENT: Shape = (value) => value === undefined;
const JOB_COPY = record({
  id: name,
  body: text,
  fields: record({
    timestamp: number,
    delay: optional(number),
    priority: optional(integer),
    attemptsStarted: optional(count),
    attemptsMade: optional(count),
    stalledCounter: optional(count),
    progress: optional(text),
    stacktrace: optional(text),
    failedReason: optional(text),
    repeatJobKey: optional(name),
    deduplicationId: optional(name),
    returnvalue: ABSENT,
    parent: ABSENT,
    lock: ABSENT,
    logs: ABSENT,
  }),
  state: oneOf("waiting", "prioritized", "delayed"),
  score: number,
  holder: optional(record({ untilMs: optional(number) })),
  scheduler: optional(record({ id: name, schedule: SCHEDULE, dueMs: number })),
});
/** A place may be as low as `-Number.MAX_VALUE`. */
const PLACE = { score: Number.isFinite, order: integer };

/** The commands that need a change in the log. */
export const WRITES = {
  addJobs: command(addJobs, listOf(NEW_JOB)),
  addFlow: command(addFlow, listOf(record({ queue: name, job: NEW_JOB }))),
  copyJobs: command(copyJobs, count, listOf(JOB_COPY)),
  claim: command(claims.claim, CLAIM),
  extendLock: command(claims.extendLock, name, text, number),
  recoverStalled: command(claims.recoverStalled, number, number),
  setLimiter: command(claims.setLimiter, nullable(number)),
  finish: command(finish, ATTEMPT, FINISH, nullable(CLAIM)),
  postpone: command(postpone, ATTEMPT, number, flag, nullable(CLAIM)),
  retryNow: command(retryNow, ATTEMPT, flag),
  giveBack: command(giveBack, ATTEMPT),
  awaitChildren: command(awaitChildren, ATTEMPT, nullable(record({ queue: name, id: name }))),
  setData: command(edits.setData, name, text),
  setProgress: command(edits.setProgress, name, text),
  setDelay: command(edits.setDelay, name, number, number),
  setPriority: command(edits.setPriority, name, integer, flag),
  promote: command(edits.promoteJob, name),
  retryFinished: command(edits.retryFinished, name, FINISHED, record({})),
  enqueueAll: command(edits.enqueueAll, oneOf("completed", "failed", "delayed"), Number.isFinite),
  setPaused: command(edits.setPaused, flag),
  setMeta: command(edits.setMeta, listOf(tuple(name, nullable(name)))),
  publish: command(edits.publish, text, listOf(text), number),
  trimEvents: command((queue, maxEvents: number) => queue.events.trim(maxEvents), number),
  addLog: command(addLog, name, text, count),
  clearLogs: command(clearLogs, name, count),
  freeId: command(freeId, name, nullable(name)),
  remove: command(removal.removeJob, name, flag),
  removeUnprocessedChildren: command(removal.removeUnprocessedChildren, name),
  removeParent: command(removal.removeParent, name),
  clean: command(
    removal.clean,
    oneOf(...JOB_STATES),
    number,
    number,
    nullable(record({ ...PLACE, removed: count })),
  ),
  drain: command(
    removal.drain,
    flag,
    nullable(record({ ...PLACE, list: count, lastOrder: count })),
  ),
  obliterate: command(removal.obliterate, flag),
  upsertScheduler: command(schedulers.upsertScheduler, name, SCHEDULE, ITERATION),
  continueScheduler: command(schedulers.continueScheduler, name, text, ITERATION),
  removeScheduler: command(schedulers.removeScheduler, name),
} as const;

/** The commands that change no entry, and may be repeated. */
export const READS = {
  job: command(readJob, name, flag),
  counts: command(countJobs, listOf(LIST), nullable(number)),
  priorityCounts: command(countPriorities, listOf(integer)),
  range: command(readRange, LIST, integer, integer, flag),
  copied: command(readCopied, oneOf(...JOB_STATES), nullable(record(PLACE))),
  children: command(readChildren, name, oneOf(...CHILD_STATES), integer, integer),
  logs: command(readLogs, name, integer, integer, flag),
  metrics: command(readMetrics, FINISHED, integer, integer),
  meta: command((queue) => queue.meta),
  isMaxed: command(claims.isMaxed),
  limiter: command(claims.readLimiter, number),
  holder: command((queue, id: string) => holderOfId(queue, id)?.jobId ?? null, name),
  scheduler: command(schedulers.readScheduler, name),
  renewLocks: command(claims.renewLocks, listOf(tuple(name, text)), number),
  announce: command(announce, name, name, name),
  leave: command((queue, id: string) => void queue.transaction.leader.listeners.delete(id), name),
  listeners: command(({ name, transaction: { leader, now } }) =>
    leader.listeners.of(name, now.lockMs)
  ),
} as const;

/** @returns The id of the last event. */
function announce(queue: Queue, id: string, name: string, host: string): string {
  const { leader, now } = queue.transaction;
  leader.listeners.announce(id, { queue: queue.name, name, host }, now.lockMs);
  return queue.events.lastId;
}

export type Reads = typeof READS;
export type Writes = typeof WRITES;
export type ArgumentsOf<T> = T extends Command<infer Args, unknown> ? Args : never;
export type ResultOf<T> = T extends { readonly run: (...args: never) => infer Result }
  ? Exclude<Result, symbol>
  : never;
