/**
 * Reads a member's queues for the inventory and the metrics.
 *
 * @module
 */
import type { InventoryQuery, QueueStatus } from "../../../dashboard/core/inventory.ts";
import { ledEntries, memoryByQueue, selected } from "../../member/monitoring/inventory/sizes.ts";
import type { InventoryPart, ServiceContext } from "../../member/service.ts";
import { QUEUE_NAMESPACES } from "../../store/core/keys.ts";
import type { QueueCounters } from "./caller/counters.ts";
import { COUNTERS_SERVICE, QUEUE_SERVICE } from "./caller/method.ts";
import { compareNames } from "../../../kit/pure/names.ts";
import { failuresOf } from "../../member/monitoring/inventory/traffic.ts";

/** The dashboard asks every second, so stack traces are bounded in number and length. */
const MAX_TRACES = 20;
const MAX_TRACE_LENGTH = 3_000;
const NO_TASKS = { waiting: 0, delayed: 0, active: 0, failed: 0, bytes: 0 };

/** A queue's row, before the inventory adds its memory. */
export type LocalQueue = Omit<QueueStatus, "memoryBytes">;

/** The counters of the queues that this member has added to or worked on. */
export function usedQueues(context: ServiceContext): ReadonlyMap<string, QueueCounters> {
  return context.components.find(COUNTERS_SERVICE)?.all ?? new Map();
}

/**
 * Tasks are those of the partitions that this member leads, so that each counts once.
 *
 * @param others Further queues to list, such as those that have only results left.
 */
export function localQueues(
  context: ServiceContext,
  others: Iterable<string> = [],
): readonly LocalQueue[] {
  const queues = context.components.find(QUEUE_SERVICE)?.queues;
  const led = new Map(queues?.map((queue) => [queue.name, queue]));
  const used = usedQueues(context);
  const paused = new Set(context.state.queues?.flatMap(({ name, paused }) => paused ? name : []));
  return [...new Set([...used.keys(), ...led.keys(), ...paused, ...others])].map((name) => {
    const { readySinceMs, ...tasks } = led.get(name) ?? { ...NO_TASKS, readySinceMs: undefined };
    const counters = used.get(name);
    return {
      name,
      ...tasks,
      ...(paused.has(name) && { isPaused: true }),
      oldestReadyAgeMs: readySinceMs === undefined || paused.has(name)
        ? undefined
        : Math.max(0, Math.round(context.wallMs() - context.data.clockSkewMs - readySinceMs)),
      workers: counters?.workers ?? 0,
      added: counters ? counters.adds.count - failuresOf([counters.adds]) : 0,
      done: counters?.attempts.done ?? 0,
      failedAttempts: counters?.attempts.failed ?? 0,
    };
  });
}

export function queueInventory(context: ServiceContext, query: InventoryQuery): InventoryPart {
  const { usage } = context.data.replicas;
  const bytes = memoryByQueue(ledEntries(context), ({ queueBytes }) => queueBytes);
  const queues = selected(localQueues(context, bytes.keys()), query)
    .map((queue) => ({ ...queue, memoryBytes: bytes.get(queue.name) ?? 0 }));
  return {
    queues: query.details ? withLastFailures(context, queues) : queues,
    memory: { taskBytes: QUEUE_NAMESPACES.reduce((sum, one) => sum + usage.bytesOf(one), 0) },
  };
}

/** Adds `lastFailure` to the first queues, by name, that have failed tasks. */
function withLastFailures(
  context: ServiceContext,
  queues: readonly QueueStatus[],
): readonly QueueStatus[] {
  const leader = context.components.find(QUEUE_SERVICE);
  let left = MAX_TRACES;
  return queues.toSorted((a, b) => compareNames(a.name, b.name)).map((queue) => {
    const failure = queue.failed > 0 && left-- > 0 && leader?.lastFailureOf(queue.name);
    if (!failure) return queue;
    const trace = failure.trace.slice(0, MAX_TRACE_LENGTH).toWellFormed();
    return { ...queue, lastFailure: { ...failure, trace } };
  });
}
