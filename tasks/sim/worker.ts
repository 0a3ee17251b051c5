/**
 * A worker thread of `pool.ts`, which runs one job at a time.
 *
 * @module
 */
import { parentPort } from "node:worker_threads";
import type { Job } from "./jobs.ts";
import { performTimed, type TimedResult } from "./pool.ts";

/** A message from a worker: a line of output, a result or an error. */
export type WorkerMessage =
  | { readonly line: string }
  | { readonly result: TimedResult }
  | { readonly error: string };

const port = parentPort!;
const post = (message: WorkerMessage): void => port.postMessage(message);

port.on("message", async (job: Job) => {
  try {
    post({ result: await performTimed(job, (line) => post({ line })) });
  } catch (error) {
    post({ error: error instanceof Error ? error.stack ?? error.message : String(error) });
  }
});
