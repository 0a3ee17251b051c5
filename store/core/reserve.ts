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
  TASKS,
} from "./keys.ts";
import type { Usage } from "./usage.ts";

/** The size of the reserve, as a share of the budget. */
export const RESERVE_SHARE = 0.2;
/** A consumer of this share is large. It is less than the reserve, so that no single one exhausts that. */
const LARGE_SHARE = 0.125;
/** The reserve always ends below the share at which a member refuses repairs. */
const MAX_SHARE = 1.45;

/** The consumers that a full member excludes from its reserve, or `undefined` if that is exhausted. */
export function largeConsumers(usage: Usage, budgetBytes: number): readonly string[] | undefined {
  const large: string[] = [];
  // Task states and writes in flight can take one consumer above the budget. The reserve starts there.
  let startBytes = budgetBytes;
  const consider = (prefix: string, name: string, bytes: number) => {
    if (bytes < LARGE_SHARE * budgetBytes) return;
    large.push(prefix + name);
    startBytes = Math.max(startBytes, bytes);
  };
  usage.namespaces.forEach(({ bytes }, namespace) => {
    if (!QUEUE_NAMESPACES.includes(namespace)) consider("", namespace, bytes);
  });
  usage.queues.forEach(({ bytes }, queue) => consider(TASKS, queue, bytes));
  const endBytes = Math.min(startBytes + RESERVE_SHARE * budgetBytes, MAX_SHARE * budgetBytes);
  return usage.dataBytes < endBytes ? large : undefined;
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
