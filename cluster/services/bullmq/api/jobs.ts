/**
 * Converts between BullMQ's jobs and the core's.
 *
 * @module
 */
import type { JobJson, ParentKeyOpts } from "bullmq";
import type { NewJob } from "../core/add.ts";
import type { JobText } from "../core/reads.ts";
import { decodeBody, encodeBody, placementOf } from "../core/records.ts";

/** @throws {TypeError} When the job's parent is in another partition. */
export function newJobOf(
  queue: string,
  { name, data, opts, timestamp, parent, repeatJobKey }: JobJson,
  id: string | undefined,
  { addToWaitingChildren }: ParentKeyOpts = {},
): NewJob {
  if (parent) assertTogether(queue, parent.queueKey);
  const { delay, priority, lifo, deduplication } = opts;
  return {
    id: id ? String(id) : undefined,
    name: String(name ?? ""),
    body: encodeBody(name, opts, data),
    timestamp: Number(timestamp),
    delay: typeof delay === "number" && delay > 0 ? delay : undefined,
    priority: priority || undefined,
    lifo: lifo || undefined,
    parent: parent ? { ...parent, id: String(parent.id) } : undefined,
    deduplication: deduplication
      ? {
        ...deduplication,
        id: String(deduplication.id),
        ttl: Number(deduplication.ttl) || undefined,
      }
      : undefined,
    repeatJobKey,
    hasChildren: addToWaitingChildren || undefined,
  };
}

/** @throws {TypeError} When two queues may be in different partitions. */
export function assertTogether(queue: string, other: string): void {
  if (placementOf(queue) === placementOf(other)) return;
  throw new TypeError(
    `Cannot add a flow as its queues ${JSON.stringify(queue)} and ${
      JSON.stringify(other)
    } have different {tags}: give them the same tag, or none`,
  );
}

export function jobJsonOf(id: string, { fields, body }: JobText): JobJson {
  const { parent, deduplicationId } = fields;
  return {
    id,
    ...decodeBody(body!),
    timestamp: fields.timestamp,
    delay: fields.delay ?? 0,
    priority: fields.priority ?? 0,
    progress: fields.progress === undefined ? 0 : JSON.parse(fields.progress),
    attemptsStarted: fields.attemptsStarted ?? 0,
    attemptsMade: fields.attemptsMade ?? 0,
    stalledCounter: fields.stalledCounter ?? 0,
    processedOn: fields.processedOn,
    finishedOn: fields.finishedOn,
    processedBy: fields.processedBy,
    returnvalue: fields.returnvalue,
    stacktrace: fields.stacktrace,
    failedReason: fields.failedReason,
    deferredFailure: fields.deferredFailure,
    repeatJobKey: fields.repeatJobKey,
    deduplicationId,
    debounceId: deduplicationId,
    parent,
    parentKey: parent && `${parent.queueKey}:${parent.id}`,
  } as JobJson;
}

/** An end of a range. BullMQ passes on what its caller gave. */
export function indexOf(value: unknown, fallback: number): number {
  const index = Math.trunc(Number(value ?? fallback));
  return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(index, Number.MAX_SAFE_INTEGER));
}
