/**
 * What the application keeps in a cluster: the `inventory` of the status document. Instants are milliseconds since 1970.
 *
 * @module
 */
import type { BullmqQueueStatus } from "./bullmq_status.ts";
import type { JobStatus } from "./job_status.ts";

export type { BullmqQueueStatus };

/** A lock or a singleton. */
export interface HolderStatus {
  readonly name: string;
  /** `undefined` between two holders, or while the holder does not respond. */
  readonly holder?: string | undefined;
  readonly sinceMs?: number | undefined;
  readonly token?: number | undefined;
  /** The calls that wait for a lock, or the members that could take over a singleton. */
  readonly waiters: readonly { readonly member: string; readonly count: number }[];
}

/** One store, or the lists or sets of one name. The counters are sums over the members' lifetimes. */
export interface StoreStatus {
  readonly name: string;
  /** Without replicas, and with expired entries that are not deleted yet. */
  readonly entries: number;
  /** Without replicas. */
  readonly bytes: number;
  readonly reads: number;
  readonly hits: number;
  readonly writes: number;
  readonly failures: number;
  readonly evictions: number;
  readonly evict?: "lru" | undefined;
  /** The limit on each member. */
  readonly maxBytes?: number | undefined;
}

/** One kind of objects. */
export interface KindStatus {
  readonly name: string;
  /** How many members declare it. At 0, its data stays and its alarms do not ring. */
  readonly members: number;
  /** Its objects in memory. */
  readonly live: number;
  /** Calls, requests, messages and alarms, over the members' lifetimes. */
  readonly events: number;
  /** Its objects with stored entries. */
  readonly stored: number;
  /** The alarms that are set. */
  readonly alarms: number;
  /** The memory of its storage and alarms, without replicas. */
  readonly bytes: number;
}

/** One queue. `added`, `done` and `failedAttempts` are sums over the members' lifetimes. */
export interface QueueStatus {
  readonly name: string;
  /** Ready to run, or behind an earlier task of their key. */
  readonly waiting: number;
  readonly delayed: number;
  readonly active: number;
  /** Out of attempts. */
  readonly failed: number;
  /** Without replicas. */
  readonly bytes: number;
  /** `bytes` plus states, kept results and indexes. */
  readonly memoryBytes: number;
  /** For how long the oldest task has been ready to run; `undefined` if none is. */
  readonly oldestReadyAgeMs?: number | undefined;
  readonly workers: number;
  /** Calls of `add` that did not fail, including those with the id of an existing task. */
  readonly added: number;
  readonly done: number;
  /** Attempts whose handler threw or timed out. */
  readonly failedAttempts: number;
  /** Present while the queue is paused. None of its tasks is ready then. */
  readonly isPaused?: boolean | undefined;
  /** Only with details: the wall time and the stack trace, with causes but without messages, of the latest failed task. */
  readonly lastFailure?: { readonly atMs: number; readonly trace: string } | undefined;
}

/** The memory of one member's replicas. */
export interface MemoryStatus {
  readonly member: string;
  /** All that counts against the budget. */
  readonly dataBytes: number;
  /** The part in stores with an eviction policy. */
  readonly evictableBytes: number;
  /** The part in the storage of objects. */
  readonly objectBytes: number;
  /** The part in the tasks of queues. */
  readonly taskBytes: number;
  /** The part in BullMQ's queues. */
  readonly bullmqBytes: number;
  /** `undefined` without a limit, and for the default one until the member has data. */
  readonly budgetBytes?: number | undefined;
  /** Present if the member persists its data in PostgreSQL. */
  readonly database?: {
    /** A moving average of its recent commits; `undefined` before the first. */
    readonly commitMs?: number | undefined;
    /** Rows written or deleted since the member started. */
    readonly writtenRows: number;
    /** Rows loaded since the member started. */
    readonly loadedRows: number;
    /** The partitions that it has yet to load. */
    readonly loading: number;
  } | undefined;
}

/** The store calls of one interval, which ends at `atMs`. The latencies are those of the slowest member. */
export interface TrafficSample {
  readonly atMs: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly failuresPerSecond: number;
  readonly p50Ms?: number | undefined;
  readonly p99Ms?: number | undefined;
}

/** Of one member, or merged. */
export interface Inventory {
  /** Those that need attention first. */
  readonly jobs: readonly JobStatus[];
  readonly counts: Readonly<Record<"locks" | "lockWaiters" | "singletons", number>>;
  /** The longest held first. Only with details. */
  readonly locks?: readonly HolderStatus[] | undefined;
  /** Only with details. */
  readonly singletons?: readonly HolderStatus[] | undefined;
  /** The largest first. */
  readonly stores: readonly StoreStatus[];
  /** The lists of each name, the largest first. It is absent if there are none. */
  readonly lists?: readonly StoreStatus[] | undefined;
  /** The sets of each name, the largest first. It is absent if there are none. */
  readonly sets?: readonly StoreStatus[] | undefined;
  readonly kinds: readonly KindStatus[];
  /** Those that need attention first. */
  readonly queues: readonly QueueStatus[];
  /** Those that need attention first. */
  readonly bullmqQueues: readonly BullmqQueueStatus[];
  /** How many stores and queues have a policy, and the limit of each number. Only in the whole cluster's inventory. */
  readonly policies?: Readonly<Record<"stores" | "queues" | "limit", number>> | undefined;
  readonly memory: readonly MemoryStatus[];
  /** The oldest first. */
  readonly traffic: readonly TrafficSample[];
  /** The lists that were cut off at the limit. */
  readonly truncated: readonly string[];
  /** The members that did not respond, whose share is left out. */
  readonly missing: readonly string[];
  /** Only in one member's inventory: the partitions whose data it has counted. A member of 0.9.0 omits it. */
  readonly counted?: readonly number[] | undefined;
  /**
   * Only in the whole cluster's inventory, and absent if there are none: the number of partitions
   * with data that no leader has counted, or that two have. Entries, tasks and sizes are partial then.
   */
  readonly uncounted?: number | undefined;
}

/** Selects from an inventory. */
export interface InventoryQuery {
  /** Whether to include the names of locks and singletons, and error texts. */
  readonly details: boolean;
  /** Of names. */
  readonly prefix: string;
  /** For each list. */
  readonly limit: number;
}

/** The name that the application gave a BullMQ queue. Only its prefix can contain a colon. */
export function bareNameOf({ name }: BullmqQueueStatus): string {
  return name.slice(name.lastIndexOf(":") + 1);
}

/** The BullMQ queues whose names start with `prefix`, with or without BullMQ's own prefix. */
export function selectBullmqQueues(
  queues: readonly BullmqQueueStatus[],
  prefix: string,
): readonly BullmqQueueStatus[] {
  return queues.filter((one) => one.name.startsWith(prefix) || bareNameOf(one).startsWith(prefix));
}

/** Returns the rows of lists and of sets together, the largest first. */
export function collectionsOf(
  inventory: Inventory,
): readonly (StoreStatus & { readonly type: "lists" | "sets" })[] {
  return (["lists", "sets"] as const)
    .flatMap((type) => inventory[type]?.map((row) => ({ ...row, type })) ?? [])
    .sort((a, b) => b.bytes - a.bytes);
}

/** The largest {@link InventoryQuery.limit}. */
export const MAX_LISTED = 1_000;
/** The interval of a {@link TrafficSample}. */
export const SAMPLE_INTERVAL_MS = 5_000;
/** How many samples are kept. */
export const MAX_SAMPLES = 60;
