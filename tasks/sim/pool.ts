/**
 * Distributes simulation jobs among threads. Runs are deterministic and output follows job order,
 * so the number of threads affects only speed.
 *
 * @module
 */
import { availableParallelism } from "node:os";
import process from "node:process";
import { Worker } from "node:worker_threads";
import { type Job, type JobResult, perform } from "./jobs.ts";
import type { WorkerMessage } from "./worker.ts";

/** Options of {@link runJobs}. */
export interface RunJobsOptions {
  /** Number of threads. @default {one per core} */
  readonly workers?: number;
  /** Receives the jobs' output, in job order. */
  readonly log?: (line: string) => void;
  /**
   * Jobs with a greater weight start first. By default they start in order.
   */
  readonly weight?: (job: Job) => number;
  /** Called with each result as soon as its job ends. */
  readonly done?: (job: Job, result: TimedResult) => void;
}

/** A job's result and duration. */
export type TimedResult = JobResult & {
  readonly elapsedMs: number;
  /** CPU time of the thread, or of the process if the runtime has no per-thread figure. */
  readonly cpuMs: number;
};

/** Runs and times a job. */
export async function performTimed(job: Job, log: (line: string) => void): Promise<TimedResult> {
  const [began, cpuBegan] = [performance.now(), threadCpuMs()];
  const result = await perform(job, log);
  return { ...result, elapsedMs: performance.now() - began, cpuMs: threadCpuMs() - cpuBegan };
}

/** CPU time of this thread so far, milliseconds: see {@link TimedResult}. */
function threadCpuMs(): number {
  const { user, system } = (process as { threadCpuUsage?: typeof process.cpuUsage })
    .threadCpuUsage?.() ?? process.cpuUsage();
  return (user + system) / 1000;
}

/** Runs all jobs and returns the results in job order. */
export async function runJobs(
  jobs: readonly Job[],
  options: RunJobsOptions = {},
): Promise<readonly TimedResult[]> {
  const { workers = availableParallelism(), log = () => {}, weight = () => 0 } = options;
  const order = jobs.map((job, i) => ({ i, weight: weight(job) }))
    .sort((a, b) => b.weight - a.weight || a.i - b.i)
    .map(({ i }) => i);
  const results: (TimedResult | undefined)[] = jobs.map(() => undefined);
  const waiting: string[][] = jobs.map(() => []);
  let head = 0;
  const onLine = (i: number, line: string): void => {
    if (i === head) log(line);
    else waiting[i]!.push(line);
  };
  const onResult = (i: number, result: TimedResult): void => {
    results[i] = result;
    options.done?.(jobs[i]!, result);
    while (head < jobs.length && results[head] !== undefined) {
      for (const line of waiting[++head] ?? []) log(line);
    }
  };
  const threads = Math.min(workers, jobs.length);
  if (threads <= 1) {
    for (const i of order) {
      onResult(i, await performTimed(jobs[i]!, (line) => onLine(i, line)));
    }
  } else {
    let next = 0;
    const take = (): number | undefined => order[next++];
    await Promise.all(
      Array.from({ length: threads }, () => thread(jobs, { take, onLine, onResult })),
    );
  }
  return results as readonly TimedResult[];
}

interface JobQueue {
  readonly take: () => number | undefined;
  readonly onLine: (i: number, line: string) => void;
  readonly onResult: (i: number, result: TimedResult) => void;
}

/** Runs jobs on one thread until none remain. */
function thread(jobs: readonly Job[], { take, onLine, onResult }: JobQueue): Promise<void> {
  const worker = new Worker(new URL("./worker.ts", import.meta.url));
  return new Promise<void>((resolve, reject) => {
    let current: number | undefined;
    const runNext = (): void => {
      current = take();
      if (current === undefined) resolve();
      else worker.postMessage(jobs[current]);
    };
    worker.on("error", reject);
    worker.on("exit", (code) => reject(new Error(`A thread ended with ${code}`)));
    worker.on("message", (message: WorkerMessage) => {
      if ("line" in message) onLine(current!, message.line);
      else if ("error" in message) {
        reject(new Error(`${JSON.stringify(jobs[current!])}: ${message.error}`));
      } else {
        onResult(current!, message.result);
        runNext();
      }
    });
    runNext();
  }).finally(async () => void await worker.terminate());
}
