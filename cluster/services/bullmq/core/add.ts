/**
 * The commands that add jobs and flows.
 *
 * @module
 */
import { link, parentOf, releaseIfDone } from "./children.ts";
import { holderOfId, setHolder } from "./deduplication.ts";
import { FAILURE, type Failure } from "./failures.ts";
import type { Job, Queue } from "./queue.ts";
import type { Parent } from "./records.ts";
import { discard } from "./removal.ts";
import { delayUntil, enqueue } from "./transitions.ts";

/** BullMQ's option of the same name. `ttl` is in ms. */
export interface Deduplication {
  readonly id: string;
  readonly ttl?: number | undefined;
  readonly extend?: boolean | undefined;
  readonly replace?: boolean | undefined;
  readonly reschedule?: boolean | undefined;
  readonly keepLastIfActive?: boolean | undefined;
}

export interface NewJob {
  /** Without it, the queue's counter gives one. */
  readonly id?: string | undefined;
  readonly name: string;
  readonly body: string;
  readonly timestamp: number;
  readonly delay?: number | undefined;
  readonly priority?: number | undefined;
  readonly lifo?: boolean | undefined;
  readonly parent?: Parent | undefined;
  readonly deduplication?: Deduplication | undefined;
  readonly repeatJobKey?: string | undefined;
  readonly hasChildren?: boolean | undefined;
}

/** A job of a flow. Parents come before their children. */
export interface FlowNode {
  readonly queue: string;
  readonly job: NewJob;
}

/** Adds each job on its own. @returns For each, its id or that of the job that it duplicates. */
export function addJobs(queue: Queue, jobs: readonly NewJob[]): (string | Failure)[] {
  return jobs.map((job) => {
    const refusal = refusalOfAdd(queue, job, false);
    if (refusal !== undefined) return refusal;
    const id = addJob(queue, job);
    releaseParentOf(queue, job);
    return id;
  });
}

/**
 * Adds flows, each whole or not at all. A flow whose root cannot have its parent is left out, as
 * BullMQ expects. After any other refusal nothing is added.
 *
 * @returns For each job its id, or why its flow was left out; or else the refusal with its position.
 */
export function addFlow(
  { transaction }: Queue,
  nodes: readonly FlowNode[],
): (string | Failure)[] | { readonly refusal: Failure; readonly position: number } {
  const planned = new Map<string, string | undefined>();
  const leftOut = new Map<string | undefined, Failure>();
  const refusals: (Failure | undefined)[] = [];
  for (const [position, { queue, job }] of nodes.entries()) {
    const key = `${queue}\0${job.id}`;
    const parentKey = job.parent && `${job.parent.queueKey}\0${job.parent.id}`;
    const isRoot = !planned.has(parentKey!);
    const hasTwoParents = parentKey !== undefined && (planned.get(key) ?? parentKey) !== parentKey;
    const refusal = leftOut.get(parentKey) ??
      (hasTwoParents ? FAILURE.otherParent : refusalOfAdd(transaction.queue(queue), job, !isRoot));
    refusals.push(refusal);
    if (refusal !== undefined) {
      if (!isRoot || refusal === FAILURE.full) return { refusal, position };
      leftOut.set(key, refusal);
    } else if (job.id !== undefined && job.deduplication === undefined) {
      // A duplicate is not added, so it cannot be a parent.
      planned.set(key, parentKey ?? planned.get(key));
    }
  }
  const results = nodes.map(({ queue, job }, i) =>
    refusals[i] ?? addJob(transaction.queue(queue), job)
  );
  nodes.forEach(({ queue, job }, i) =>
    refusals[i] ?? releaseParentOf(transaction.queue(queue), job)
  );
  return results;
}

/** Adds a job that nothing refuses. @returns As {@link addJobs}. */
export function addJob(queue: Queue, newJob: NewJob): string {
  const generatedId = queue.nextJobId();
  const { id = generatedId, timestamp, delay = 0, parent, deduplication, repeatJobKey } = newJob;
  const existing = newJob.id === undefined ? undefined : queue.job(id);
  if (existing !== undefined) {
    if (parent !== undefined) adopt(existing, parent);
    queue.events.emit("duplicated", "jobId", id);
    return id;
  }
  // A custom id such as "7" may have taken the counter's next one.
  if (newJob.id === undefined && queue.job(id) !== undefined) return addJob(queue, newJob);
  const originalId = deduplication && deduplicate(queue, id, newJob, deduplication);
  if (originalId !== undefined) return originalId;
  const job = queue.create(id, {
    timestamp,
    delay: delay || undefined,
    priority: newJob.priority || undefined,
    deduplicationId: deduplication?.id,
    repeatJobKey,
  }, newJob.body);
  queue.events.emit("added", "jobId", id, "name", newJob.name);
  if (newJob.hasChildren) {
    queue.move(job, "waiting-children", timestamp);
    queue.events.emit("waiting-children", "jobId", id);
  } else if (delay > 0) delayUntil(job, timestamp + delay);
  else enqueue(job, undefined, newJob.lifo);
  if (parent !== undefined) adopt(job, parent);
  return id;
}

function refusalOfAdd(
  queue: Queue,
  { id, parent }: NewJob,
  isParentPlanned: boolean,
): Failure | undefined {
  const { transaction } = queue;
  const existing = id === undefined ? undefined : queue.job(id);
  if (queue.isFull && existing === undefined) return FAILURE.full;
  if (parent === undefined) return undefined;
  const parentJob = transaction.queue(parent.queueKey).job(parent.id);
  if (parentJob === undefined && !isParentPlanned) return FAILURE.noParent;
  const currentParent = existing && parentOf(existing);
  return currentParent === undefined || currentParent === parentJob
    ? undefined
    : FAILURE.otherParent;
}

function adopt(job: Job, parent: Parent): void {
  job.fields.parent = parent;
  job.queue.save(job);
  const parentJob = parentOf(job);
  // A replacing duplicate of the same flow may have removed it.
  if (parentJob === undefined) return;
  if (job.place!.list !== "completed") link(parentJob, job, "unprocessed");
  else link(parentJob, job, "processed", job.fields.returnvalue);
}

/** The child may have completed before, or been dropped as a duplicate. */
function releaseParentOf({ transaction }: Queue, { parent, timestamp }: NewJob): void {
  const job = parent && transaction.queue(parent.queueKey).job(parent.id);
  if (job !== undefined) releaseIfDone(job, timestamp);
}

/** @returns The id of the job that stays, unless the new one is added. */
function deduplicate(
  queue: Queue,
  id: string,
  newJob: NewJob,
  { id: key, ttl = 0, extend, replace, reschedule, keepLastIfActive }: Deduplication,
): string | undefined {
  const holder = holderOfId(queue, key);
  const untilMs = ttl > 0 && !keepLastIfActive ? queue.transaction.now.wallMs + ttl : undefined;
  const original = holder && queue.job(holder.jobId);
  // Without its job, an id that never expires would never become free.
  if (holder === undefined || (original === undefined && holder.untilMs === undefined)) {
    return void setHolder(queue, key, { jobId: id, untilMs });
  }
  const tell = (kept: string, dropped: string) =>
    queue.events.emit(
      "deduplicated",
      "jobId",
      kept,
      "deduplicationId",
      key,
      "deduplicatedJobId",
      dropped,
    );
  if (replace && original?.place?.list === "delayed") {
    discard(original);
    queue.events.emit("removed", "jobId", original.id, "prev", "delayed");
    tell(id, original.id);
    const keepsTime = untilMs !== undefined && !extend;
    return void setHolder(queue, key, { jobId: id, untilMs: keepsTime ? holder.untilMs : untilMs });
  }
  if (keepLastIfActive && original?.place?.list === "active") {
    setHolder(queue, key, { jobId: holder.jobId, next: { ...newJob, id } });
  } else if (replace) return holder.jobId;
  else if (extend && ttl > 0) setHolder(queue, key, { ...holder, untilMs });
  tell(holder.jobId, id);
  if (reschedule && original?.place?.list === "delayed") {
    original.fields.delay = newJob.delay;
    delayUntil(original, newJob.timestamp + (newJob.delay ?? 0));
  }
  return holder.jobId;
}
