/**
 * The reserve above a member's memory budget. It keeps small stores and queues writable while large
 * ones have filled the budget.
 *
 * @module
 */
import {
  consumerOf,
  type ConsumerPressure,
  type ConsumerPressures,
  MANAGED_CONSUMERS,
  managedConsumerOf,
} from "./consumers.ts";
import { namespaceOf, QUEUE_NAMESPACES, TASK_RATES, TASK_STATES, TASKS } from "./keys.ts";
import { PORTIONS, THRESHOLDS } from "./thresholds.ts";
import type { QueueUsage, Usage } from "./usage.ts";

/** The consumers that a full member excludes from its reserve, or `undefined` if that is exhausted. */
export function largeConsumers(usage: Usage, budgetBytes: number): readonly string[] | undefined {
  const large: string[] = [];
  // Task states and writes in flight can take one consumer above the budget. The reserve starts there.
  let startBytes = budgetBytes + usage.bytesOf(namespaceOf(TASK_STATES)) +
    usage.bytesOf(namespaceOf(TASK_RATES));
  const consider = (prefix: string, name: string, bytes: number) => {
    if (bytes < PORTIONS.largeConsumer * budgetBytes) return;
    large.push(prefix + name);
    startBytes = Math.max(startBytes, bytes);
  };
  usage.namespaces.forEach(({ bytes }, namespace) => {
    if (!QUEUE_NAMESPACES.includes(namespace)) consider("", namespace, bytes);
  });
  usage.queues.all.forEach(({ bytes }, queue) => consider(TASKS, queue, bytes));
  // A managed consumer's jobs grow as they run, which must not use up the reserve.
  if (large.some(managedConsumerOf)) startBytes = Infinity;
  const endBytes = Math.min(
    startBytes + PORTIONS.reserve * budgetBytes,
    THRESHOLDS.exhausted * budgetBytes,
  );
  return usage.dataBytes < endBytes ? large : undefined;
}

/** Returns `undefined` if the member has enough room, or no entries of a managed consumer. */
export function managedPressuresOf(
  usage: Usage,
  budgetBytes: number,
): ConsumerPressures | undefined {
  if (usage.pinnedBytes < THRESHOLDS.trim * budgetBytes) return undefined;
  const share = Math.floor(100 * usage.pinnedBytes / budgetBytes) / 100;
  let pressures: ConsumerPressures | undefined;
  for (const { namespace, field } of MANAGED_CONSUMERS) {
    const { queues, replicas } = usage.managed(namespace);
    if (replicas > 0) pressures = { ...pressures, [field]: pressureOf(queues, share, budgetBytes) };
  }
  return pressures;
}

function pressureOf(queues: QueueUsage, share: number, budgetBytes: number): ConsumerPressure {
  const large: [queue: string, bytes: number][] = [];
  let smallBytes = 0;
  queues.all.forEach(({ bytes }, queue) => {
    if (bytes < PORTIONS.largeConsumer * budgetBytes) smallBytes += bytes;
    else large.push([queue, bytes]);
  });
  return {
    share,
    large: large.sort((a, b) => b[1] - a[1]).map(([queue]) => queue),
    isCrowded: smallBytes >= PORTIONS.largeConsumer * budgetBytes &&
      share >= (large.length > 0 ? THRESHOLDS.paceFailingJobs : THRESHOLDS.reserveEnd),
  };
}

/** Whether a key may grow on a full member with these {@link largeConsumers}. `TASKS` alone names no queue, so it may not. */
export function fitsReserve(key: string, large: readonly string[] | undefined): boolean {
  return Array.isArray(large) && key !== TASKS && !large.includes(consumerOf(key));
}
