/**
 * Validates and merges the members' inventories.
 *
 * @module
 */
import type { JobStatus } from "./job_status.ts";
import { compareNames } from "../../kit/pure/names.ts";
import { flag, number, optional, record, type Shape, text } from "../../kit/pure/shapes.ts";
import { date, list } from "./checks.ts";
import { BULLMQ_STATES } from "./bullmq_status.ts";
import {
  type BullmqQueueStatus,
  type HolderStatus,
  type Inventory,
  MAX_LISTED,
  MAX_SAMPLES,
  type QueueStatus,
  type TrafficSample,
} from "./inventory.ts";
import { isFailing, isUnserved, workersToneOf } from "./inventory_words.ts";

type StoreList = "stores" | "lists" | "sets";

const STORE_COUNTERS = [
  "entries",
  "bytes",
  "reads",
  "hits",
  "writes",
  "failures",
  "evictions",
] as const;
const KIND_COUNTERS = ["members", "live", "events", "stored", "alarms", "bytes"] as const;
const QUEUE_COUNTERS = [
  "waiting",
  "delayed",
  "active",
  "failed",
  "bytes",
  "memoryBytes",
  "workers",
  "added",
  "done",
  "failedAttempts",
] as const;
const COUNTS = ["locks", "lockWaiters", "singletons"] as const;
const RATES = ["readsPerSecond", "writesPerSecond", "failuresPerSecond"] as const;

function numbers(names: readonly string[]): Record<string, Shape> {
  return Object.fromEntries(names.map((name) => [name, number]));
}

const HOLDERS = optional(list(record({
  name: text,
  holder: optional(text),
  sinceMs: optional(date),
  token: optional(number),
  waiters: list(record({ member: text, count: number })),
})));

const STORES = list(record({ name: text, ...numbers(STORE_COUNTERS), maxBytes: optional(number) }));

const INVENTORY = record({
  jobs: list(record({
    name: text,
    cron: text,
    timeZone: text,
    nextMs: optional(date),
    counts: record(numbers(["done", "failed", "lost", "missed", "skipped"])),
    runs: list(record({
      outcome: text,
      dueMs: date,
      startedMs: date,
      durationMs: optional(number),
      attempt: number,
      member: optional(text),
      error: optional(text),
    })),
  })),
  counts: record(numbers(COUNTS)),
  locks: HOLDERS,
  singletons: HOLDERS,
  stores: STORES,
  lists: optional(STORES),
  sets: optional(STORES),
  kinds: list(record({ name: text, ...numbers(KIND_COUNTERS) })),
  queues: list(
    record({
      name: text,
      ...numbers(QUEUE_COUNTERS),
      oldestReadyAgeMs: optional(number),
      isPaused: optional(flag),
      lastFailure: optional(record({ atMs: date, trace: text })),
    }),
  ),
  bullmqQueues: list(record({
    name: text,
    counts: record(numbers(BULLMQ_STATES)),
    isPaused: flag,
    workers: number,
    memoryBytes: number,
  })),
  memory: list(record({
    member: text,
    ...numbers(["dataBytes", "evictableBytes", "objectBytes", "taskBytes", "bullmqBytes"]),
    budgetBytes: optional(number),
    database: optional(
      record({ commitMs: optional(number), ...numbers(["writtenRows", "loadedRows", "loading"]) }),
    ),
  })),
  traffic: list(
    record({ atMs: date, ...numbers(RATES), p50Ms: optional(number), p99Ms: optional(number) }),
    MAX_SAMPLES,
  ),
  truncated: list(text),
  missing: list(text),
  counted: optional(list(number)),
});

/** Whether what came from another member is an inventory. */
export function isInventory(value: unknown): value is Inventory {
  return INVENTORY(value);
}

/**
 * Combines the rows of the same name, sorts each list and cuts it off.
 *
 * @param sharedLimit For the lists whose rows are combined. A member's own must be long, or sums would miss its share.
 */
export function mergeInventories(
  parts: readonly Inventory[],
  limit: number,
  sharedLimit: number = limit,
): Inventory {
  const truncated = new Set(parts.flatMap((part) => part.truncated));
  function merged<T extends { readonly name: string }>(
    field: "jobs" | "locks" | "singletons" | StoreList | "kinds" | "queues" | "bullmqQueues",
    combine: (rows: readonly T[]) => T,
    rankOf: (row: T) => number,
  ): readonly T[] {
    const all = parts.flatMap((part) => (part[field] ?? []) as unknown as readonly T[]);
    const rows = [...Map.groupBy(all, ({ name }) => name).values()].map(combine);
    const max = Math.min(MAX_LISTED, field === "jobs" ? limit : sharedLimit);
    if (rows.length > max) truncated.add(field);
    return rows.sort((a, b) => rankOf(a) - rankOf(b) || compareNames(a.name, b.name)).slice(0, max);
  }
  type Row<K extends "stores" | "kinds"> = Inventory[K][number];
  const mergedStores = (field: StoreList) =>
    merged<Row<"stores">>(field, (rows) => sum(rows, STORE_COUNTERS), ({ bytes }) => -bytes);
  return {
    jobs: merged<JobStatus>("jobs", (rows) => rows[0]!, urgencyOf),
    counts: sum(parts.map(({ counts }) => counts), COUNTS),
    ...(parts.some(({ locks }) => locks !== undefined) && {
      locks: merged("locks", combineHolders, ({ sinceMs = Number.MAX_VALUE }) => sinceMs),
      singletons: merged("singletons", combineSingletons, () => 0),
    }),
    stores: mergedStores("stores"),
    ...(parts.some(({ lists }) => lists?.length) && { lists: mergedStores("lists") }),
    ...(parts.some(({ sets }) => sets?.length) && { sets: mergedStores("sets") }),
    kinds: merged<Row<"kinds">>("kinds", (rows) => sum(rows, KIND_COUNTERS), () => 0),
    queues: merged(
      "queues",
      combineQueues,
      (queue) => workersToneOf(queue) ? 0 : queue.failed > 0 || queue.isPaused ? 1 : 2,
    ),
    // A queue is in one partition, which two members may both report during a handoff.
    bullmqQueues: merged<BullmqQueueStatus>(
      "bullmqQueues",
      (rows) => rows[0]!,
      (queue) => isUnserved(queue) ? 0 : queue.counts.failed > 0 || queue.isPaused ? 1 : 2,
    ),
    memory: parts.flatMap(({ memory }) => memory).sort((a, b) => compareNames(a.member, b.member)),
    traffic: [...Map.groupBy(parts.flatMap(({ traffic }) => traffic), ({ atMs }) => atMs).values()]
      .map(combineSamples).sort((a, b) => a.atMs - b.atMs).slice(-MAX_SAMPLES),
    truncated: [...truncated],
    missing: parts.flatMap(({ missing }) => missing),
  };
}

/** The first row, with some fields summed over all. */
function sum<K extends string, T extends Readonly<Record<K, number>>>(
  rows: readonly T[],
  fields: readonly K[],
): T {
  const totals = fields.map((
    field,
  ) => [field, rows.reduce((total, row) => total + row[field], 0)]);
  return { ...rows[0]!, ...Object.fromEntries(totals) };
}

/** `undefined` if no row has the field. */
function largest<K extends string>(
  rows: readonly Readonly<Partial<Record<K, number | undefined>>>[],
  field: K,
): number | undefined {
  const values = rows.flatMap((row): number | readonly number[] => row[field] ?? []);
  return values.length === 0 ? undefined : Math.max(...values);
}

function urgencyOf(job: JobStatus): number {
  return isFailing(job) ? 0 : job.nextMs === undefined ? 2 : 1;
}

/** Members respond at different moments, so two may name a holder: the later has the higher token. */
function combineHolders(rows: readonly HolderStatus[]): HolderStatus {
  const latest = rows.reduce((a, b) => (b.token ?? 0) > (a.token ?? 0) ? b : a);
  return { ...latest, waiters: rows.flatMap(({ waiters }) => waiters) };
}

function combineSingletons(rows: readonly HolderStatus[]): HolderStatus {
  const row = combineHolders(rows);
  return { ...row, waiters: row.waiters.filter(({ member }) => member !== row.holder) };
}

function combineQueues(rows: readonly QueueStatus[]): QueueStatus {
  const [lastFailure] = rows.flatMap((row) => row.lastFailure ?? []).sort((a, b) =>
    b.atMs - a.atMs
  );
  return {
    ...sum(rows, QUEUE_COUNTERS),
    oldestReadyAgeMs: largest(rows, "oldestReadyAgeMs"),
    ...(lastFailure && { lastFailure }),
  };
}

function combineSamples(samples: readonly TrafficSample[]): TrafficSample {
  return {
    ...sum(samples, RATES),
    p50Ms: largest(samples, "p50Ms"),
    p99Ms: largest(samples, "p99Ms"),
  };
}
