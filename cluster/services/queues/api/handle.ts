/**
 * The parts of `work()` that members and clients share.
 *
 * @module
 */
import { abortable } from "@std/async";
import { checkedDurationMs } from "../caller/arguments.ts";
import { assertFunction, assertOptions } from "../../../../kit/pure/arguments.ts";
import { assertInteger, misuse } from "../../../../kit/pure/options.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import type { TaskHandler, WorkOptions } from "./types.ts";
import type { TaskWorker, WorkerSettings } from "../worker/worker.ts";

export const WORK = "start a worker";
const MAX_CONCURRENCY = 10_000;
const MAX_WORKERS = 1_000;
const DEFAULT_STALLED_AFTER_MS = 30_000;
const MIN_STALLED_AFTER_MS = 100;

/** @throws {TypeError | RangeError} When an argument is wrong. */
export function settingsOf(
  queue: string,
  handler: TaskHandler<unknown>,
  options: WorkOptions,
): WorkerSettings {
  assertFunction(WORK, "handler", handler);
  assertOptions(WORK, options, ["concurrency", "timeoutMs", "stalledAfterMs"]);
  const { concurrency = 1, timeoutMs = Infinity } = options;
  assertInteger(WORK, "concurrency", concurrency, MAX_CONCURRENCY);
  if (timeoutMs !== Infinity && checkedDurationMs(WORK, "timeoutMs", timeoutMs) === 0) {
    throw new RangeError(misuse(WORK, "'timeoutMs' must be above 0, or Infinity for none", 0));
  }
  const stalledAfterMs = checkedDurationMs(
    WORK,
    "stalledAfterMs",
    options.stalledAfterMs ?? DEFAULT_STALLED_AFTER_MS,
  );
  if (stalledAfterMs < MIN_STALLED_AFTER_MS) {
    const rule = `'stalledAfterMs' must be at least ${MIN_STALLED_AFTER_MS}`;
    throw new RangeError(misuse(WORK, rule, stalledAfterMs));
  }
  return { queue, handler, concurrency, timeoutMs, stalledAfterMs };
}

export function assertWorkerLimit(owner: "member" | "client", openWorkers: number): void {
  if (openWorkers < MAX_WORKERS) return;
  throw new RangeError(
    `Cannot ${WORK} as this ${owner} has ${MAX_WORKERS}: start one for each queue, with a higher 'concurrency'`,
  );
}

/** Waits for a closing worker, or releases its tasks when `signal` aborts. */
export async function awaitClosed(
  worker: Pick<TaskWorker, "release">,
  closed: Promise<void>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const release = () => worker.release(new StoppedError("finish a task"));
  if (signal?.aborted) return release();
  signal?.addEventListener("abort", release);
  await (signal ? abortable(closed, signal) : closed).catch(() => {});
  signal?.removeEventListener("abort", release);
}
