/**
 * The commands that read jobs and their lists.
 *
 * @module
 */
import { childOf, type JobAddress } from "./children.ts";
import type { Queue } from "./queue.ts";
import { type ChildState, type JobFields, type JobState, KIND } from "./records.ts";

/** A longer result of a read is refused. */
export const MAX_RESULT_LENGTH: number = 32 * 1024 * 1024;

/** A job as its caller gets it. */
export interface JobText {
  readonly state: JobState;
  readonly fields: JobFields;
  readonly body?: string;
}

/** A range of one list of a parent's children. */
export interface Children {
  readonly total: number;
  /** `text` is the result, or why the child failed. */
  readonly children: readonly (JobAddress & { readonly text: string })[];
}

export function readJob(queue: Queue, id: string, withBody: boolean): JobText | null {
  const job = queue.job(id);
  if (job === undefined) return null;
  const text = { state: job.place!.list, fields: job.fields };
  return withBody ? { ...text, body: queue.read(KIND.body, id)! } : text;
}

/** @param dueBeforeMs If given, only the delayed jobs that are due before it count. */
export function countJobs(
  queue: Queue,
  lists: readonly string[],
  dueBeforeMs: number | null,
): number[] {
  return lists.map((name) => {
    const list = queue.list(name);
    return name === "delayed" && dueBeforeMs !== null ? list.countBelow(dueBeforeMs) : list.size;
  });
}

export function countPriorities(queue: Queue, priorities: readonly number[]): number[] {
  const list = queue.list("prioritized");
  return priorities.map((priority) =>
    priority === 0
      ? queue.list("waiting").size
      : list.countBelow(priority + 1) - list.countBelow(priority)
  );
}

export function readRange(
  queue: Queue,
  list: string,
  start: number,
  end: number,
  isAscending: boolean,
): [id: string, score: number][] {
  return queue.list(list).range(start, end, isAscending).map(({ id, score }) => [id, score]);
}

export function readChildren(
  queue: Queue,
  id: string,
  state: ChildState,
  start: number,
  end: number,
): Children {
  const list = queue.index.children(id, state);
  const names = list.range(start, end, true).map((member) => member.id);
  const children = readAtMost(names.length, (i) => queue.readListed(KIND.child, names[i]!)!.text)
    .map((text, i) => ({ ...childOf(names[i]!), text }));
  return { total: list.size, children };
}

/** Stops once the result is too long to be sent, before it could fill the heap. */
export function readAtMost(count: number, textAt: (i: number) => string): string[] {
  const texts: string[] = [];
  for (let length = 0; texts.length < count && length <= MAX_RESULT_LENGTH;) {
    length += texts[texts.push(textAt(texts.length)) - 1]!.length;
  }
  return texts;
}
