/**
 * The commands that delete jobs. Those in bulk return after a page, and their caller repeats them.
 *
 * @module
 */
import { childrenOf, countChildren, link, linkOf, parentOf } from "./children.ts";
import { freeId } from "./deduplication.ts";
import { FAILURE } from "./failures.ts";
import { trimLogs } from "./logs.ts";
import type { Retention } from "./options.ts";
import type { Place } from "./ordered_set.ts";
import type { Job, Queue } from "./queue.ts";
import { CHILD_STATES, JOB_STATES, type JobState, KIND, type Parent } from "./records.ts";
import { UNFINISHED } from "./transaction.ts";
import { enqueueFirst, holderOf } from "./transitions.ts";

const SETTINGS = ["id", "limiter", "completed", "failed", "completed points", "failed points"];
/** A step deletes at least this many of a parent's links. */
const MIN_PAGE_LINKS = 1_000;
const MAX_LINK_BYTES = 128 * 1024 * 1024;

/** Where a `clean` goes on. */
export interface CleanCursor extends Place {
  readonly removed: number;
}

/** Deletes a job. A parent that waited only for it runs. */
export function discard(job: Job): void {
  const parent = unlink(job);
  if (parent !== undefined) enqueueFirst(parent, "waiting-children");
  erase(job);
}

/** Deletes a job on request, with its deduplication id and an event. */
export function removeAndTell(job: Job): void {
  const state = job.place!.list;
  freeIdOf(job);
  discard(job);
  job.queue.events.emit("removed", "jobId", job.id, "prev", state === "waiting" ? "wait" : state);
}

/** Whether a job is the next iteration of a scheduler, which would end without it. */
export function isNextIteration({ queue, id, fields: { repeatJobKey } }: Job): boolean {
  if (repeatJobKey === undefined) return false;
  const scheduler = queue.readListed(KIND.scheduler, repeatJobKey);
  return scheduler !== undefined && JSON.parse(scheduler.text).jobId === id;
}

/** @returns 0 if the job or one of its descendants is locked. */
export function removeJob(
  queue: Queue,
  id: string,
  removesChildren: boolean,
): number | typeof UNFINISHED {
  const job = queue.job(id);
  if (job === undefined) return 1;
  if (isNextIteration(job)) return FAILURE.isScheduled;
  const tree = removesChildren ? treeOf(job, (parent) => CHILD_STATES.flatMap(of(parent))) : [job];
  if (tree.some((one) => holderOf(one) !== undefined)) return 0;
  if (!trimLogs(job, 0)) return UNFINISHED;
  removeTree(tree);
  return 1;
}

/** Spares the children that are locked or have failed. */
export function removeUnprocessedChildren(queue: Queue, id: string): null {
  const job = queue.job(id);
  const isRemovable = (child: Job) =>
    holderOf(child) === undefined && child.place!.list !== "failed";
  if (job === undefined) return null;
  removeTree(treeOf(job, (parent) => of(parent)("unprocessed").filter(isRemovable)).slice(1));
  return null;
}

/** @returns 1 if the parent still waited for the job. */
export function removeParent(queue: Queue, id: string): number {
  const job = queue.job(id);
  if (job === undefined) return FAILURE.noJob;
  const parent = parentOf(job);
  if (parent === undefined) return FAILURE.noParent;
  if (linkOf(parent, job) !== "unprocessed") return 0;
  if (unlink(job) !== undefined) enqueueFirst(parent, "waiting-children");
  job.fields.parent = undefined;
  queue.save(job);
  return 1;
}

/** Applies a retention after a job has finished. Each finish deletes at least two, so a backlog shrinks. @returns How many. */
export function retain(queue: Queue, state: JobState, retention: Retention, nowMs: number): number {
  const { count = -1, age, limit = 1_000 } = retention;
  const list = queue.list(state);
  const ids: string[] = [];
  for (const { id, score } of list.from()) {
    const isOld = age !== undefined && ids.length < limit && score <= nowMs - age * 1_000;
    const isSurplus = count > 0 && list.size - ids.length > count;
    if (!(isOld || isSurplus) || (ids.length >= 2 && !queue.transaction.mayVisit())) break;
    if (!prepare(queue.job(id)!, true)) break;
    ids.push(id);
  }
  for (const id of ids.reverse()) discard(queue.job(id)!);
  return ids.length;
}

/** Deletes a page of the jobs in a state that are not newer than `beforeMs`. */
export function clean(
  queue: Queue,
  state: JobState,
  beforeMs: number,
  limit: number,
  cursor: CleanCursor | null,
): { ids: string[]; cursor?: CleanCursor } {
  const isFinished = state === "completed" || state === "failed";
  const jobs: Job[] = [];
  let last = cursor ?? { score: -Number.MAX_VALUE, order: 0 };
  let removed = cursor?.removed ?? 0, hasMore = false;
  for (const member of queue.list(state).from(last)) {
    if (limit > 0 && removed + jobs.length >= limit) break;
    if (isFinished && member.score > beforeMs) break;
    if ((hasMore = !queue.transaction.mayVisit())) break;
    const job = queue.job(member.id)!;
    const { finishedOn, processedOn, timestamp } = job.fields;
    const isOld = (finishedOn ?? processedOn ?? timestamp) <= beforeMs;
    if (isOld && holderOf(job) === undefined && (isFinished || !isNextIteration(job))) {
      if ((hasMore = !prepare(job, isFinished))) break;
      jobs.push(job);
    }
    last = member;
  }
  const ids = purgePage(state, jobs);
  removed += ids.length;
  if (hasMore) return { ids, cursor: { score: last.score, order: last.order, removed } };
  queue.events.emit("cleaned", "count", String(removed));
  return { ids };
}

/** Where a `drain` goes on: jobs with a greater order were added after it began. */
export interface DrainCursor extends Place {
  readonly list: number;
  readonly lastOrder: number;
}

/** Deletes a page of the jobs that have not started. @returns `null` after the last page. */
export function drain(
  queue: Queue,
  includesDelayed: boolean,
  cursor: DrainCursor | null,
): DrainCursor | null {
  const states = ["waiting", ...includesDelayed ? ["delayed"] : [], "prioritized"];
  const lastOrder = cursor?.lastOrder ?? queue.transaction.leader.lastOrder;
  for (let list = cursor?.list ?? 0; list < states.length; list++) {
    const jobs: Job[] = [];
    let last = cursor?.list === list ? cursor : { score: -Number.MAX_VALUE, order: 0 };
    let hasMore = false;
    for (const member of queue.list(states[list]!).from(last)) {
      if ((hasMore = !queue.transaction.mayVisit())) break;
      const job = queue.job(member.id)!;
      if (Math.abs(member.order) <= lastOrder && !isNextIteration(job)) {
        if ((hasMore = !prepare(job, false))) break;
        jobs.push(job);
      }
      last = member;
    }
    purgePage(states[list]!, jobs);
    if (hasMore) return { score: last.score, order: last.order, list, lastOrder };
  }
  return null;
}

/** Deletes a page of all that a paused queue has. */
export function obliterate(
  queue: Queue,
  isForced: boolean,
): "notPaused" | "active" | "more" | "done" {
  const { transaction } = queue;
  if (queue.meta.paused === undefined) return "notPaused";
  if (!isForced && queue.list("active").size > 0) return "active";
  for (const state of JOB_STATES) {
    for (const { id } of queue.list(state).from()) {
      if (!transaction.mayVisit() || !prepare(queue.job(id)!, true)) return "more";
      purge(queue.job(id)!);
    }
  }
  for (const { id } of queue.list("schedulers").from()) {
    if (!transaction.mayVisit()) return "more";
    queue.writeListed(KIND.scheduler, id, undefined);
  }
  if (queue.events.trim(0).hasMore) return "more";
  for (const name of [...SETTINGS, "copy", "meta"]) queue.setSetting(name, undefined);
  return "done";
}

/** Whether one step can delete a job's links to its children. That of a parent of millions cannot. */
export function fitsOneStep({ queue, id }: Job): boolean {
  let bytes = 0;
  for (const state of CHILD_STATES) {
    const links = queue.index.children(id, state);
    if (links.size === 0) continue;
    for (const link of links.from()) bytes += queue.bytesOf(link.id);
  }
  return bytes <= MAX_LINK_BYTES;
}

/**
 * Prepares a job's deletion, so that the step counts all that this may write: it deletes the job's
 * log, and loads the parents that it may release.
 *
 * @param dropsLinks Whether the links to its children may go in pages too, since it will not run.
 * @returns False if it needs another step.
 */
function prepare(job: Job, dropsLinks: boolean): boolean {
  const { queue, queue: { transaction } } = job;
  let minLinks = MIN_PAGE_LINKS;
  for (const state of CHILD_STATES) {
    for (const { id } of queue.index.children(job.id, state).from()) {
      if (!dropsLinks) transaction.spend(queue.bytesOf(id));
      else if (minLinks-- <= 0 && !transaction.hasRoom) return false;
      else queue.writeListed(KIND.child, id, undefined);
    }
  }
  for (let child: Job | undefined = job; child?.fields.parent !== undefined;) {
    const { queueKey, id }: Parent = child.fields.parent;
    child = transaction.queue(queueKey).hasLoaded(id) ? undefined : parentOf(child);
  }
  return trimLogs(job, 0);
}

/**
 * Waiting and active jobs go from the back, as on Redis, so that the parents which this releases run
 * in the order of their children. @returns The ids of those that no earlier one took along.
 */
function purgePage(state: string, jobs: Job[]): string[] {
  if (state === "waiting" || state === "active") jobs.reverse();
  return jobs.flatMap((job) => job.place === undefined ? [] : (purge(job), [job.id]));
}

/** Deletes a job in bulk. A parent that waited only for it goes too, unless it is in another queue. */
function purge(first: Job): void {
  for (let job: Job | undefined = first; job !== undefined;) {
    const parent = unlink(job);
    freeIdOf(job);
    erase(job);
    job = parent?.queue === first.queue ? parent : undefined;
    if (parent !== undefined && job === undefined) parent.queue.move(parent, "waiting", 0, true);
  }
}

/** Ends a parent's wait for a job. @returns That parent, if it waited for nothing else. */
function unlink(job: Job): Job | undefined {
  const parent = parentOf(job);
  if (parent === undefined || linkOf(parent, job) !== "unprocessed") return undefined;
  link(parent, job, undefined);
  const isDone = parent.place!.list === "waiting-children" && !countChildren(parent, "unprocessed");
  return isDone ? parent : undefined;
}

function erase(job: Job): void {
  const { queue } = job;
  for (const state of CHILD_STATES) {
    for (const { id } of queue.index.children(job.id, state).range(0, -1, true)) {
      queue.writeListed(KIND.child, id, undefined);
    }
  }
  trimLogs(job, 0, Infinity);
  queue.delete(job);
}

function freeIdOf({ queue, id, fields: { deduplicationId } }: Job): void {
  if (deduplicationId !== undefined) freeId(queue, deduplicationId, id);
}

/** Children go before their parents. */
function removeTree(tree: readonly Job[]): void {
  for (const job of tree.toReversed()) removeAndTell(job);
}

/** Parents come before their children. A loop, as flows can be deep, and may even be cyclic. */
function treeOf(root: Job, children: (parent: Job) => readonly Job[]): Job[] {
  const tree = new Set([root]);
  for (const parent of tree) for (const child of children(parent).toReversed()) tree.add(child);
  return [...tree];
}

function of(parent: Job): (state: typeof CHILD_STATES[number]) => Job[] {
  return (state) => childrenOf(parent, state);
}
