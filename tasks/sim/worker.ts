/**
 * A worker thread of `pool.ts`, which runs one job at a time.
 *
 * @module
 */
import { parentPort } from "node:worker_threads";
import type { Job } from "./jobs.ts";
import { performTimed, type Timed } from "./pool.ts";

/** A message from a worker: a line of output, a result or an error. */
export type Told =
  | { readonly line: string }
  | { readonly result: Timed }
  | { readonly error: string };

const port = parentPort!;
const tell = (told: Told): void => port.postMessage(told);

port.on("message", async (job: Job) => {
  try {
    tell({ result: await performTimed(job, (line) => tell({ line })) });
  } catch (error) {
    tell({ error: error instanceof Error ? error.stack ?? error.message : String(error) });
  }
});
