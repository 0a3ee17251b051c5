/**
 * The consumers of a member's memory budget. A consumer is a store, a native queue, or another
 * module's namespace, and is identified by the prefix of its keys.
 *
 * @module
 */
import {
  ALARMS,
  BULLMQ,
  CLAIMS,
  COLLECTION_ITEM,
  isGrouped,
  JOBS_GROUP,
  namespaceOf,
  parseStoreName,
  queueOf,
  SET_PREFIX,
  TASK_RATES,
  TASK_RESULTS,
  TASK_STATES,
  TASKS,
} from "../keys.ts";

/** The budget's treatment of one namespace. One that has no rules is a single consumer. */
export interface NamespaceRules {
  /** Its keys go on with the name of a queue, and are charged to that. Their leader has its own index. */
  readonly isByQueue?: true;
  /** An entry takes this much in that index, beside its name. Every replica counts it, as any may come to lead. */
  readonly indexBytes?: number;
  /** Its entries follow from work that was admitted earlier, so they may exceed the budget. */
  readonly extendsBudget?: true;
  /**
   * It has a reserve of its own. Its service asks for this group before it admits work, and single
   * writes are never refused, as that would also stop its clean-up.
   */
  readonly admissionKey?: string;
  /** All names share one group, whose overhead is charged to none of them. */
  readonly sharesGroup?: true;
}

/** The rules by namespace. Members of all releases must count alike. */
export const NAMESPACE_RULES: ReadonlyMap<string, NamespaceRules> =
  /* @__PURE__ */ (() =>
    new Map<string, NamespaceRules>([
      [namespaceOf(TASKS), { isByQueue: true, indexBytes: 256 }],
      [namespaceOf(TASK_STATES), { isByQueue: true, extendsBudget: true }],
      [namespaceOf(TASK_RATES), { isByQueue: true, extendsBudget: true }],
      [namespaceOf(TASK_RESULTS), { isByQueue: true }],
      [namespaceOf(JOBS_GROUP), { admissionKey: JOBS_GROUP }],
      [namespaceOf(ALARMS), { sharesGroup: true }],
    ]))();

/** In reports between members, the consumer of a queue is this tag and its name. */
export const QUEUE_CONSUMER: string = TASKS;

/**
 * A namespace of queues whose procedure applies the budget itself, because its entries grow after
 * they were admitted. The store counts each queue's memory, and reports it to the leaders.
 */
export interface ManagedConsumer {
  /** All its keys are in this group, and go on with the name of a queue. */
  readonly group: string;
  readonly namespace: string;
  /** Its pressure has this field in the reports between members. */
  readonly field: "bullmq";
  /** An entry takes this much in its leader's indexes on average. Every replica counts it, as any may come to lead. */
  readonly indexBytes: number;
  /** Operators know it by this name. */
  readonly name: string;
  /** Health says that only these run in a large queue once the reserve has ended. */
  readonly freeingJobs: string;
  /** Health gives this remedy if it has filled the budget. */
  readonly remedy: string;
}

/** Every member knows all of them, since it may hold their replicas without running their code. */
export const MANAGED_CONSUMERS: readonly ManagedConsumer[] = [{
  group: BULLMQ,
  namespace: /* @__PURE__ */ namespaceOf(BULLMQ),
  field: "bullmq",
  indexBytes: 64,
  name: "BullMQ",
  freeingJobs: "jobs with removeOnComplete or a scheduler",
  // More members do not help, since a queue is in one partition.
  remedy:
    "remove jobs with queue.clean(), set removeOnComplete and removeOnFail, or raise maxDataBytes",
}];

/** The leaders of a managed consumer learn this of a member that is near its budget. */
export interface ConsumerPressure {
  /** Eviction cannot free this share of the budget. It changes in steps of 1 %. */
  readonly share: number;
  /** These queues may not use the reserve. The largest is first. */
  readonly large: readonly string[];
  /** Whether the other queues have taken so much together that they count as large too. */
  readonly isCrowded: boolean;
}

/** The pressure of each managed consumer that has any. */
export type ConsumerPressures = { [Field in ManagedConsumer["field"]]?: ConsumerPressure };

/** Returns `undefined` for the namespace of any other consumer. */
export function managedConsumerOf(namespace: string): ManagedConsumer | undefined {
  return MANAGED_CONSUMERS.find((consumer) => consumer.namespace === namespace);
}

/** What a large set's item takes in its leader's index, or 0. Every replica counts it, as any may come to lead. */
export function orderBytesOf(namespace: string, key: string): number {
  const isItem = namespace.startsWith(SET_PREFIX) && key[namespace.length] === COLLECTION_ITEM;
  return isItem ? 64 + key.length : 0;
}

/** Names a consumer for an operator. */
export function describeConsumer(consumer: string): string {
  if (consumer.startsWith(QUEUE_CONSUMER)) {
    return `the queue ${JSON.stringify(consumer.slice(QUEUE_CONSUMER.length))}`;
  }
  const managed = managedConsumerOf(consumer);
  if (managed !== undefined) return `${managed.name}'s queues`;
  if (isGrouped(consumer)) return `${consumer.slice(3, -1)} storage`;
  const { type, name } = parseStoreName(consumer.slice(0, -1));
  return `the ${type} ${JSON.stringify(name)}`;
}

/** Returns the consumer that a key is charged to. */
export function consumerOf(key: string): string {
  // A claim of `getOrSet` is useless unless its store can take the value.
  const namespace = namespaceOf(key.startsWith(CLAIMS) ? key.slice(CLAIMS.length) : key);
  return NAMESPACE_RULES.get(namespace)?.isByQueue ? QUEUE_CONSUMER + queueOf(key) : namespace;
}
