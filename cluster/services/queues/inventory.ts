/**
 * Reads a member's queues for the inventory and the metrics, without loading their code.
 *
 * @module
 */
import { BULLMQ_SERVICE } from "../bullmq/engine/method.ts";
import type { BullmqQueueStatus, QueueStatus } from "../../../dashboard/core/inventory.ts";
import type { QueueCounters } from "./caller/counters.ts";
import { COUNTERS_SERVICE, QUEUE_SERVICE } from "./caller/method.ts";
import { compareNames } from "../../../kit/pure/names.ts";
import { failuresOf } from "../../member/monitoring/inventory/traffic.ts";
import type { Engine } from "../../coordination/engine.ts";
import type { MemberContext } from "../../coordination/member_context.ts";

type Components = Pick<MemberContext, "components" | "state" | "wallMs"> & Pick<Engine, "data">;

/** The dashboard asks every second, so stack traces are bounded in number and length. */
const MAX_TRACES = 20;
const MAX_TRACE_LENGTH = 3_000;
const NO_TASKS = { waiting: 0, delayed: 0, active: 0, failed: 0, bytes: 0 };

/** The counters of the queues that this member has added to or worked on. */
export function usedQueues(context: Components): ReadonlyMap<string, QueueCounters> {
  return context.components.find(COUNTERS_SERVICE)?.all ?? new Map();
}

/**
 * Tasks are those of the partitions that this member leads, so that each counts once.
 *
 * @param others Further queues to list, such as those that have only results left.
 */
export function localQueues(
  context: Components,
  others: Iterable<string> = [],
): readonly QueueStatus[] {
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

/** BullMQ's queues in the partitions that this member leads. */
export function ledBullmqQueues(context: Components): readonly BullmqQueueStatus[] {
  return context.components.find(BULLMQ_SERVICE)?.queues ?? [];
}

/** Adds `lastFailure` to the first queues, by name, that have failed tasks. */
export function withLastFailures(
  context: Components,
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
