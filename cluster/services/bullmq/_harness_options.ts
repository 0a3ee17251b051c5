// @ts-nocheck: test code
/** The values that the comparison with Redis tries for BullMQ's options. */
import { defaultRepeatStrategy } from "bullmq";
import { readFileSync } from "node:fs";

/** Redis expires keys by the real clock, so no window or `ttl` may end during a test. */
export const HOUR_MS = 3_600_000;

/** Draws options from a table, which has a function of `int` for each. */
export function draw(int: (below: number) => number, table: object): object {
  return Object.fromEntries(
    Object.entries(table).map(([name, value]) => [name, value(int)]).filter(([, value]) =>
      value !== undefined
    ),
  );
}

const oneOf = (...values) => (int) => {
  const value = values[int(values.length)];
  return typeof value === "function" ? value(int) : value;
};
const oneIn = (count, ...values) => (int) => int(count) === 0 ? oneOf(...values)(int) : undefined;
const nested = (table) => (int) => draw(int, table);
const fromNow = (ms) => () => Date.now() + ms;

const KEEP = { age: oneOf(1), count: oneIn(2, 3), limit: oneIn(2, 1) };
const BACKOFF = { type: oneOf("fixed", "exponential"), delay: oneOf(25), jitter: oneIn(2, 0) };
const LIMITER = { max: oneOf(2, 5), duration: oneOf(HOUR_MS) };
const METRICS = { maxDataPoints: oneOf(3) };

export const ON_FAILURE: string[] = [
  "failParentOnFailure",
  "continueParentOnFailure",
  "ignoreDependencyOnFailure",
  "removeDependencyOnFailure",
];

export const JOB: object = {
  timestamp: oneIn(8, fromNow(-30)),
  delay: oneIn(4, 15, 55, 500),
  priority: oneIn(4, 1, 2, 3),
  lifo: oneIn(4, true),
  attempts: oneIn(4, 2, 3),
  backoff: oneIn(4, 25, nested(BACKOFF)),
  removeOnComplete: oneIn(4, true, false, 1, nested(KEEP)),
  removeOnFail: oneIn(4, true, 1, nested(KEEP)),
  keepLogs: oneIn(4, 2, 2, null),
  stackTraceLimit: oneIn(8, 0, 1),
  sizeLimit: oneIn(16, 10),
  telemetry: oneIn(8, { metadata: "trace", omitContext: true }),
};

export const DEDUPLICATION: object = {
  id: oneOf("x", "y"),
  ttl: oneIn(4, HOUR_MS),
  extend: oneIn(4, true),
  replace: oneIn(4, true),
  reschedule: oneIn(3, true),
  keepLastIfActive: oneIn(4, true),
};

export const REPEAT: object = {
  every: oneIn(2, 50, 70),
  pattern: oneOf("* * * * * *", "0 3 * * *", null, undefined),
  tz: oneIn(2, "Asia/Tokyo", null),
  offset: oneIn(4, 20),
  limit: oneIn(4, 3),
  startDate: oneIn(4, fromNow(100), null),
  endDate: oneIn(4, fromNow(300), null),
  immediately: oneIn(6, true),
};

export const RETRY: object = {
  resetAttemptsMade: oneIn(4, true),
  resetAttemptsStarted: oneIn(4, true),
};

export const WORKER: object = {
  autorun: oneOf(false),
  name: oneOf("w", undefined),
  lockDuration: oneOf(HOUR_MS),
  stalledInterval: oneOf(HOUR_MS),
  maxStalledCount: oneIn(2, 0),
  maxStartedAttempts: oneIn(4, 1),
  limiter: oneIn(3, nested(LIMITER)),
  metrics: oneIn(2, nested(METRICS)),
  removeOnComplete: oneIn(4, { count: 2 }, nested(KEEP)),
  removeOnFail: oneIn(4, { count: 0 }),
};

export const QUEUE: object = {
  defaultJobOptions: oneIn(4, { attempts: 2 }),
  streams: oneIn(4, { events: { maxLen: 5_000 } }),
  // For `immediately`, BullMQ's own strategy reads the real clock.
  settings: oneOf({
    repeatStrategy: (ms, options) => options.immediately ? ms : defaultRepeatStrategy(ms, options),
  }),
  skipMetasUpdate: oneIn(4, true),
};

/** By declaration file: its tables, the options that operations set, and those that only BullMQ itself sets or reads. */
const DECLARATIONS = {
  "interfaces/base-job-options": [JOB, "jobId parent", "repeatJobKey prevMillis"],
  "types/job-options": [JOB, `deduplication ${ON_FAILURE.join(" ")}`, "repeat"],
  "types/deduplication-options": [DEDUPLICATION],
  "types/keep-jobs": [KEEP],
  "interfaces/backoff-options": [BACKOFF],
  "interfaces/rate-limiter-options": [LIMITER],
  "interfaces/metrics-options": [METRICS],
  "interfaces/retry-options": [RETRY],
  "interfaces/repeat-options": [REPEAT, "", "key jobId prevMillis count"],
  "interfaces/worker-options": [
    WORKER,
    "block",
    "concurrency maximumRateLimitDelay skipStalledCheck skipLockRenewal drainDelay lockRenewTime runRetryDelay settings useWorkerThreads telemetry",
  ],
  "interfaces/queue-options": [
    QUEUE,
    "connection prefix",
    "blockingConnection skipVersionCheck skipWaitingForReady telemetry jobsAddedMetricAttributes name data opts autorun lastEventId blockingTimeout",
  ],
};

/** The options of the installed BullMQ that this file does not know. */
export function unknownOptions(): string[] {
  const main = import.meta.resolve("bullmq");
  return Object.entries(DECLARATIONS).flatMap(([file, [table, ...others]]) => {
    const known = [...Object.keys(table), ...others.join(" ").split(" ")];
    const declared = readFileSync(new URL(`../esm/${file}.d.ts`, main), "utf8").match(
      /(?<=^ {4})\w+(?=\??:)/gm,
    );
    return declared.filter((name) => !known.includes(name)).map((name) => `${file}: ${name}`);
  });
}
