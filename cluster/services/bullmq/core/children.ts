/**
 * The links from parents to their children. A parent waits for its unprocessed ones.
 *
 * @module
 */
import type { Job } from "./queue.ts";
import { type ChildState, KIND } from "./records.ts";
import { delayUntil, enqueue } from "./transitions.ts";

export interface JobAddress {
  readonly queue: string;
  readonly id: string;
}

export function parentOf({ queue, fields: { parent } }: Job): Job | undefined {
  return parent && queue.transaction.queue(parent.queueKey).job(parent.id);
}

export function countChildren(parent: Job, state: ChildState): number {
  return parent.queue.index.children(parent.id, state).size;
}

/** The child that an entry of the kind `child` names. */
export function childOf(name: string): JobAddress {
  const [, queue, id] = name.split("\0");
  return { queue: queue!, id: id! };
}

/** Those children that still exist, and have not found another parent. */
export function childrenOf(parent: Job, state: ChildState): Job[] {
  return parent.queue.index.children(parent.id, state).range(0, -1, true).flatMap((member) => {
    const { queue, id } = childOf(member.id);
    const child = parent.queue.transaction.queue(queue).job(id);
    return child !== undefined && parentOf(child) === parent ? [child] : [];
  });
}

export function linkOf(parent: Job, child: Job): ChildState | undefined {
  return parent.queue.readListed(KIND.child, nameOf(parent, child))?.list as ChildState | undefined;
}

/** @param state `undefined` ends the link. @param text The child's result, or why it failed. */
export function link(parent: Job, child: Job, state: ChildState | undefined, text = ""): void {
  const { queue } = parent;
  const entry = state && { list: state, score: 0, order: queue.nextOrder(), text };
  queue.writeListed(KIND.child, nameOf(parent, child), entry);
}

/** Lets a parent run, after its own delay, if it waits for nothing more. */
export function releaseIfDone(parent: Job, nowMs: number): void {
  if (countChildren(parent, "unprocessed") === 0) release(parent, nowMs);
}

/** Tells the parent of a job that has just completed, or failed permanently. */
export function reportToParent(child: Job, hasFailed: boolean, text: string, nowMs: number): void {
  const parent = parentOf(child);
  if (parent === undefined || linkOf(parent, child) !== "unprocessed") return;
  const { fpof, cpof, idof, rdof } = child.fields.parent!;
  if (!hasFailed) link(parent, child, "processed", text);
  else if (fpof) {
    link(parent, child, "failed");
    return failLater(parent, `child ${child.queue.name}:${child.id} failed`, nowMs);
  } else if (cpof) {
    link(parent, child, "ignored", text);
    return release(parent, nowMs);
  } else if (idof) link(parent, child, "ignored", text);
  else if (rdof) link(parent, child, undefined);
  else return;
  releaseIfDone(parent, nowMs);
}

/** A worker fails the parent, so that its options and listeners apply. */
function failLater(parent: Job, reason: string, nowMs: number): void {
  const state = parent.place!.list;
  if (state === "failed") return;
  parent.fields.deferredFailure = reason;
  parent.queue.save(parent);
  if (state !== "delayed") return release(parent, nowMs);
  parent.fields.delay = undefined;
  enqueue(parent, "waiting-children", true);
}

function release(parent: Job, nowMs: number): void {
  if (parent.place!.list !== "waiting-children") return;
  const { delay = 0 } = parent.fields;
  if (delay > 0) delayUntil(parent, nowMs + delay);
  else enqueue(parent, "waiting-children", true);
}

function nameOf(parent: Job, child: Job): string {
  return `${parent.id}\0${child.queue.name}\0${child.id}`;
}
