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
  NAMESPACE_RULES,
  QUEUE_CONSUMER,
} from "./consumers.ts";
import { PORTIONS, THRESHOLDS } from "./thresholds.ts";
import type { QueueUsage, Usage } from "./usage.ts";

/** The consumers that a full member excludes from its reserve, or `undefined` if that is exhausted. */
export function largeConsumers(usage: Usage, budgetBytes: number): readonly string[] | undefined {
  const large: string[] = [];
  // Admitted work and writes in flight can take one consumer above the budget. The reserve starts there.
  let startBytes = budgetBytes;
  NAMESPACE_RULES.forEach(({ extendsBudget }, namespace) => {
    if (extendsBudget) startBytes += usage.bytesOf(namespace);
  });
  const consider = (prefix: string, name: string, bytes: number) => {
    if (bytes < PORTIONS.largeConsumer * budgetBytes) return;
    large.push(prefix + name);
    startBytes = Math.max(startBytes, bytes);
  };
  usage.namespaces.forEach(({ bytes }, namespace) => {
    if (!NAMESPACE_RULES.get(namespace)?.isByQueue) consider("", namespace, bytes);
  });
  usage.queues.all.forEach(({ bytes }, queue) => consider(QUEUE_CONSUMER, queue, bytes));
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

/** Whether a key may grow on a full member with these {@link largeConsumers}. A key that names no queue may not. */
export function fitsReserve(key: string, large: readonly string[] | undefined): boolean {
  return Array.isArray(large) && key !== QUEUE_CONSUMER && !large.includes(consumerOf(key));
}
