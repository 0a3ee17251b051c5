/**
 * The options of jobs and workers that the leader reads.
 *
 * @module
 */
import type { Queue } from "./queue.ts";
import { decodeBody, type FinishedState, KIND } from "./records.ts";

/** How many finished jobs of a state stay, and for how many seconds. */
export interface Retention {
  readonly count?: number | undefined;
  readonly age?: number | undefined;
  /** The most jobs that one finish deletes for their age. */
  readonly limit?: number | undefined;
}

/** A worker's `removeOnComplete` and `removeOnFail`. */
export type Retentions = Readonly<Partial<Record<FinishedState, Retention | undefined>>>;

/** A job's own `removeOnComplete` or `removeOnFail` overrides its worker's. */
export function retentionOf(own: unknown, workers: unknown): Retention {
  const option = own ?? workers ?? false;
  if (typeof option !== "object") return { count: option === true ? 0 : numberOf(option) };
  const { count, age, limit } = option as Retention;
  return { count: numberOf(count), age: numberOf(age), limit: numberOf(limit) };
}

/** The retention that applies when a worker finishes a stored job. */
export function retentionOfJob(
  queue: Queue,
  id: string,
  state: FinishedState,
  workers: Retentions,
): Retention {
  const body = queue.read(KIND.body, id)!;
  queue.transaction.spend(body.length);
  let own: unknown;
  try {
    const { removeOnComplete, removeOnFail } = decodeBody(body).opts as Record<string, unknown>;
    own = state === "completed" ? removeOnComplete : removeOnFail;
  } catch {
    // A body is opaque to all other commands, so this one accepts any too.
  }
  return retentionOf(own, workers[state]);
}

/** Whether a retention ever deletes a job. */
export function removesJobs({ count = -1, age }: Retention): boolean {
  return count >= 0 || age !== undefined;
}

/** `undefined` for all that is no finite number, as JSON has none such. */
export function numberOf(value: unknown): number | undefined {
  const number = typeof value === "string" || typeof value === "number" ? Number(value) : NaN;
  return Number.isFinite(number) ? number : undefined;
}
