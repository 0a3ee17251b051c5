/**
 * The reserve above a member's memory budget. It keeps small stores and queues writable while large
 * ones have filled the budget. A consumer is a store, a queue, or another module's namespace.
 *
 * @module
 */
import {
  BULLMQ_NAMESPACE,
  CLAIMS,
  isGrouped,
  namespaceOf,
  QUEUE_NAMESPACES,
  queueOf,
  TASK_RATES,
  TASK_STATES,
  TASKS,
} from "./keys.ts";
import type { Usage } from "./usage.ts";

/** The size of the reserve, as a share of the budget. */
export const RESERVE_SHARE = 0.2;
/** A consumer of this share is large. It is less than the reserve, so that no single one exhausts that. */
const LARGE_SHARE = 0.125;
/** The reserve always ends below the share at which a member refuses repairs. */
export const MAX_SHARE = 1.45;
/** From this share on, a member reports its usage to BullMQ's leaders, which trim events. It is below the warning. */
export const TRIM_SHARE = 0.75;
/** From this share on, failing jobs of BullMQ are slowed down, which leaves the rest of the reserve to others. */
export const PACE_SHARE = 1.35;

/** What BullMQ's leaders must know of a member that is near its budget. */
export interface BullmqPressure {
  /** The share of the budget that eviction cannot free, in steps of 1 %. */
  readonly share: number;
  /** The queues that may not use the reserve, the largest first. */
  readonly large: readonly string[];
  /** Whether the other queues have taken so much together that they count as large too. */
  readonly isCrowded: boolean;
}

/** The consumers that a full member excludes from its reserve, or `undefined` if that is exhausted. */
export function largeConsumers(usage: Usage, budgetBytes: number): readonly string[] | undefined {
  const large: string[] = [];
  // Task states and writes in flight can take one consumer above the budget. The reserve starts there.
  let startBytes = budgetBytes + usage.bytesOf(namespaceOf(TASK_STATES)) +
    usage.bytesOf(namespaceOf(TASK_RATES));
  const consider = (prefix: string, name: string, bytes: number) => {
    if (bytes < LARGE_SHARE * budgetBytes) return;
    large.push(prefix + name);
    startBytes = Math.max(startBytes, bytes);
  };
  usage.namespaces.forEach(({ bytes }, namespace) => {
    if (!QUEUE_NAMESPACES.includes(namespace)) consider("", namespace, bytes);
  });
  usage.queues.all.forEach(({ bytes }, queue) => consider(TASKS, queue, bytes));
  // BullMQ's jobs grow as they run, which must not use up the reserve.
  if (large.includes(BULLMQ_NAMESPACE)) startBytes = Infinity;
  const endBytes = Math.min(startBytes + RESERVE_SHARE * budgetBytes, MAX_SHARE * budgetBytes);
  return usage.dataBytes < endBytes ? large : undefined;
}

/** `undefined`: the member has no entries of BullMQ, or enough room. */
export function bullmqPressureOf(usage: Usage, budgetBytes: number): BullmqPressure | undefined {
  if (usage.bullmqReplicas === 0 || usage.pinnedBytes < TRIM_SHARE * budgetBytes) return undefined;
  const share = Math.floor(100 * usage.pinnedBytes / budgetBytes) / 100;
  const large: [queue: string, bytes: number][] = [];
  let smallBytes = 0;
  usage.bullmqQueues.all.forEach(({ bytes }, queue) => {
    if (bytes < LARGE_SHARE * budgetBytes) smallBytes += bytes;
    else large.push([queue, bytes]);
  });
  return {
    share,
    large: large.sort((a, b) => b[1] - a[1]).map(([queue]) => queue),
    isCrowded: smallBytes >= LARGE_SHARE * budgetBytes &&
      share >= (large.length > 0 ? PACE_SHARE : 1 + RESERVE_SHARE),
  };
}

/** Whether a key may grow on a full member with these {@link largeConsumers}. `TASKS` alone names no queue, so it may not. */
export function fitsReserve(key: string, large: readonly string[] | undefined): boolean {
  return Array.isArray(large) && key !== TASKS && !large.includes(consumerOf(key));
}

/** Names a consumer for an operator. */
export function describeConsumer(consumer: string): string {
  if (consumer.startsWith(TASKS)) {
    return `the queue ${JSON.stringify(consumer.slice(TASKS.length))}`;
  }
  if (consumer === BULLMQ_NAMESPACE) return "BullMQ's queues";
  return isGrouped(consumer)
    ? `${consumer.slice(3, -1)} storage`
    : `the store ${JSON.stringify(consumer.slice(0, -1))}`;
}

function consumerOf(key: string): string {
  // A claim of `getOrSet` is useless unless its store can take the value.
  const namespace = namespaceOf(key.startsWith(CLAIMS) ? key.slice(CLAIMS.length) : key);
  return QUEUE_NAMESPACES.includes(namespace) ? TASKS + queueOf(key) : namespace;
}
