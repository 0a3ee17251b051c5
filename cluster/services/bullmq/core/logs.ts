/**
 * The log rows of jobs. Each is an entry, so that a new row replicates no earlier one.
 *
 * @module
 */
import { FAILURE } from "./failures.ts";
import { allowanceOf, SHORTENED, shortened } from "./memory.ts";
import { spanOf } from "./ordered_set.ts";
import type { Job, Queue } from "./queue.ts";
import { readAtMost } from "./reads.ts";
import { KIND } from "./records.ts";
import { UNFINISHED } from "./transaction.ts";

/** A step deletes at least this many rows of a job. */
const MIN_PAGE_ROWS = 1_000;

/**
 * A full member still takes the rows of active jobs, which would fail otherwise. It shortens them,
 * and one marker stands for all beyond its allowance.
 *
 * @returns The number of rows.
 */
export function addLog(queue: Queue, id: string, row: string, keptRows: number): number {
  const job = queue.job(id);
  if (job === undefined) return FAILURE.noJob;
  const [first, end] = job.fields.logs ?? [0, 0];
  const allowance = allowanceOf(queue.transaction.now.memory, queue.name);
  if (allowance !== undefined) {
    if (job.place!.list !== "active") return FAILURE.full;
    const hasRoom = end - first < allowance.logRows;
    if (!hasRoom && queue.read(KIND.log, `${id}\0${end - 1}`) === SHORTENED) return end - first;
    row = hasRoom ? shortened(row, allowance.textLength) : SHORTENED;
  }
  queue.write(KIND.log, `${id}\0${end}`, row);
  job.fields.logs = [first, end + 1];
  queue.save(job);
  if (keptRows > 0) trimLogs(job, keptRows);
  return end + 1 - job.fields.logs[0];
}

export function clearLogs(queue: Queue, id: string, keptRows: number): null | typeof UNFINISHED {
  const job = queue.job(id);
  return job === undefined || trimLogs(job, keptRows) ? null : UNFINISHED;
}

/** @param minRows How many it deletes even if the step is full. @returns Whether it has deleted all. */
export function trimLogs(job: Job, keptRows: number, minRows: number = MIN_PAGE_ROWS): boolean {
  const { queue, fields } = job;
  if (fields.logs === undefined) return true;
  let [first, end] = fields.logs;
  for (; first < end - keptRows && (minRows-- > 0 || queue.transaction.hasRoom); first++) {
    queue.write(KIND.log, `${job.id}\0${first}`, null);
  }
  fields.logs = [first, end];
  queue.save(job);
  return first >= end - keptRows;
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
  const logs = readAtMost(length, (i) => queue.read(KIND.log, `${id}\0${rowAt(i)}`)!);
  return { logs, count: end - first };
}
