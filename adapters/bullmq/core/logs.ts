/**
 * The log rows of jobs. Each is an entry, so that a new row replicates no earlier one.
 *
 * @module
 */
import { FAILURE } from "./failures.ts";
import { spanOf } from "./ordered_set.ts";
import type { Job, Queue } from "./queue.ts";
import { KIND } from "./records.ts";

/** A full member still takes the rows of active jobs, which would fail otherwise. @returns The number of rows. */
export function addLog(queue: Queue, id: string, row: string, keptRows: number): number {
  const job = queue.job(id);
  if (job === undefined) return FAILURE.noJob;
  if (queue.transaction.now.isFull && job.place!.list !== "active") return FAILURE.full;
  const [first, end] = job.fields.logs ?? [0, 0];
  queue.write(KIND.log, `${id}\0${end}`, row);
  job.fields.logs = [first, end + 1];
  queue.save(job);
  if (keptRows > 0) trimLogs(job, keptRows);
  return end + 1 - job.fields.logs[0];
}

export function clearLogs(queue: Queue, id: string, keptRows: number): null {
  const job = queue.job(id);
  if (job !== undefined) trimLogs(job, keptRows);
  return null;
}

export function trimLogs(job: Job, keptRows: number): void {
  if (job.fields.logs === undefined) return;
  let [first, end] = job.fields.logs;
  for (; first < end - keptRows; first++) job.queue.write(KIND.log, `${job.id}\0${first}`, null);
  job.fields.logs = [first, end];
  job.queue.save(job);
}

export function readLogs(
  queue: Queue,
  id: string,
  start: number,
  last: number,
  isAscending: boolean,
): { logs: string[]; count: number } {
  const [first, end] = queue.job(id)?.fields.logs ?? [0, 0];
  const [from, length] = spanOf(start, last, end - first);
  const rowAt = (i: number) => isAscending ? first + from + i : end - 1 - from - i;
  const logs = Array.from({ length }, (_, i) => queue.read(KIND.log, `${id}\0${rowAt(i)}`)!);
  return { logs, count: end - first };
}
