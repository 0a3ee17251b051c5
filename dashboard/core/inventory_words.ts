/**
 * The wording of an inventory, which the dashboard and the command line share.
 *
 * @module
 */
import type { JobStatus, RunStatus } from "./job_status.ts";
import { listed, shown } from "../../kit/pure/words.ts";
import type {
  BullmqQueueStatus,
  HolderStatus,
  Inventory,
  KindStatus,
  MemoryStatus,
  QueueStatus,
  StoreStatus,
} from "./inventory.ts";
import type { Tone } from "./reading.ts";
import { counted, duration, percent, size } from "./words.ts";

/** The tone of each outcome. */
export const RUN_TONES: Readonly<Record<RunStatus["outcome"], Tone>> = {
  done: "good",
  failed: "bad",
  lost: "warn",
  running: "plain",
};

/** The latest run that has ended. */
export function lastEndedRun({ runs }: JobStatus): RunStatus | undefined {
  return runs.find(({ outcome }) => outcome !== "running");
}

/** Whether a job is declared, and its latest run has failed or was lost. */
export function isFailing(job: JobStatus): boolean {
  return job.nextMs !== undefined && (lastEndedRun(job)?.outcome ?? "done") !== "done";
}

/** `12 s ago`, `in 3 min`. */
export function relative(atMs: number, nowMs: number): string {
  const span = duration(Math.max(1_000, Math.abs(atMs - nowMs)));
  return atMs > nowMs ? `in ${span}` : `${span} ago`;
}

/** The expression, with its zone unless that is UTC. */
export function scheduleOf({ cron, timeZone }: JobStatus): string {
  return timeZone === "UTC" ? cron : `${cron} ${timeZone}`;
}

export function nextRunOf({ nextMs }: JobStatus, nowMs: number): string {
  return nextMs === undefined ? "not declared" : relative(nextMs, nowMs);
}

/** Empty if it is unknown. */
export function durationOf({ durationMs }: RunStatus): string {
  return durationMs === undefined ? "" : duration(durationMs);
}

/** `manual, attempt 2`, or nothing. */
export function remarksOf({ isManual, attempt }: RunStatus): string {
  return [isManual && "manual", attempt > 1 && `attempt ${attempt}`].filter(Boolean).join(", ");
}

/** `12 done, 1 failed`. */
export function outcomesOf({ counts }: JobStatus): string {
  return Object.entries(counts).filter(([name, count]) => count > 0 || name === "done")
    .map(([name, count]) => `${count} ${name}`).join(", ");
}

/** `a, b ×3`. */
export function waitersOf({ waiters }: HolderStatus): string {
  return listed(
    waiters.map(({ member, count }) => count > 1 ? `${member} ×${count}` : member),
    ", ",
  );
}

/** Empty before the first read. */
export function hitRateOf({ reads, hits }: StoreStatus): string {
  return reads === 0 ? "" : percent(hits / reads, 1);
}

/** `lru, 64.0 MiB per member`, or nothing. */
export function policyOf({ evict, maxBytes }: StoreStatus): string {
  return [evict, maxBytes && `${size(maxBytes)} per member`].filter(Boolean).join(", ");
}

/** Empty if no task is ready. */
export function oldestReadyOf({ oldestReadyAgeMs }: QueueStatus): string {
  return oldestReadyAgeMs === undefined ? "" : duration(oldestReadyAgeMs);
}

/** Warns of tasks that are ready while the queue has no worker. */
export function workersToneOf({ workers, oldestReadyAgeMs }: QueueStatus): Tone | undefined {
  return workers === 0 && oldestReadyAgeMs !== undefined ? "warn" : undefined;
}

/** Whether jobs are ready while a BullMQ queue has no worker. */
export function isUnserved(queue: BullmqQueueStatus): boolean {
  return queue.workers === 0 && !queue.isPaused && readyJobsOf(queue) > 0;
}

function readyJobsOf({ counts }: BullmqQueueStatus): number {
  return counts.waiting + counts.prioritized;
}

/** `queue "a"`, `queues "a", "b"`. */
function named(queues: readonly { readonly name: string }[]): string {
  const names = listed(queues.map(({ name }) => shown(name)), ", ");
  return `${queues.length === 1 ? "queue" : "queues"} ${names}`;
}

/** A sentence each on backlogs without a worker, and paused queues. Failed jobs are BullMQ's history, and get none. */
export function bullmqNoticesOf(queues: readonly BullmqQueueStatus[]): readonly string[] {
  const unserved = queues.filter(isUnserved);
  const ready = unserved.reduce((sum, queue) => sum + readyJobsOf(queue), 0);
  const paused = queues.filter(({ isPaused }) => isPaused);
  return [
    ready > 0 &&
    `${counted(ready, "job waits", "jobs wait")} without a worker in BullMQ's ${named(unserved)}.`,
    paused.length > 0 && `BullMQ's ${named(paused)} ${paused.length === 1 ? "is" : "are"} paused.`,
  ].filter((notice) => notice !== false);
}

/** A sentence each on failed tasks, backlogs without a worker, and paused queues. */
export function queueNoticesOf(queues: readonly QueueStatus[]): readonly string[] {
  const total = (some: readonly QueueStatus[], state: "failed" | "waiting") =>
    some.reduce((sum, queue) => sum + queue[state], 0);
  const failing = queues.filter(({ failed }) => failed > 0);
  const unserved = queues.filter(workersToneOf);
  const paused = queues.filter(({ isPaused }) => isPaused);
  return [
    failing.length > 0 &&
    `${counted(total(failing, "failed"), "task has", "tasks have")} failed in the ${
      named(failing)
    }.`,
    unserved.length > 0 &&
    `${counted(total(unserved, "waiting"), "task waits", "tasks wait")} without a worker in the ${
      named(unserved)
    }.`,
    paused.length > 0 && `The ${named(paused)} ${paused.length === 1 ? "is" : "are"} paused.`,
  ].filter((notice) => notice !== false);
}

/** `2 stored objects and 1 alarm (1.5 KiB)`. */
export function contentsOfKind({ stored, alarms, bytes }: KindStatus): string {
  return `${counted(stored, "stored object")} and ${counted(alarms, "alarm")} (${size(bytes)})`;
}

/** A notice for each undeclared kind, unless a member that did not respond may declare it. */
export function kindNoticesOf(inventory: Inventory | undefined): readonly string[] {
  if (inventory === undefined || inventory.missing.length > 0) return [];
  return inventory.kinds.filter(({ members }) => members === 0).map((kind) => {
    const [name, contents] = [shown(kind.name), contentsOfKind(kind)];
    return `No member declares the object kind ${name}, which has ${contents}: declare it again, or delete them with ck-cluster clear.`;
  });
}

/** A sentence if counts and sizes are partial. */
export function partialNoticesOf(inventory: Inventory | undefined): readonly string[] {
  if (inventory?.uncounted === undefined) return [];
  const partitions = counted(inventory.uncounted, "partition");
  return [`Counts of entries and tasks are partial, as ${partitions} could not be counted.`];
}

/** Only data that cannot be evicted can make writes fail. */
export function memoryToneOf(memory: MemoryStatus): Tone | undefined {
  const share = (memory.dataBytes - memory.evictableBytes) / (memory.budgetBytes ?? Infinity);
  return share >= 1 ? "bad" : share >= 0.8 ? "warn" : undefined;
}
