/**
 * The handle of a worker, for members and clients alike.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Caller, Engine } from "../../../coordination/engine.ts";
import { redeclare } from "../../../member/handles/redeclarations.ts";
import { assertNotClosed, type HostInternals } from "../../../member/internals.ts";
import { detached } from "../../../../kit/context.ts";
import { checkedDurationMs } from "../caller/arguments.ts";
import { assertFunction, assertOptions } from "../../../../kit/pure/arguments.ts";
import { assertInteger, misuse } from "../../../../kit/pure/options.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import type { PolicyHandle } from "../../../store/caller/policy_handle.ts";
import type { QueueWorker, TaskHandler, WorkOptions } from "./types.ts";
import { WORKERS } from "../worker/endpoint.ts";
import { type RelayedTasks, runnerOf } from "../worker/task_runner.ts";
import type { WorkerSettings } from "../worker/worker.ts";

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

/** Returns the function that starts the workers of one member or client, and limits their number. */
export function workerStarter(
  internals: HostInternals,
  owner: "member" | "client",
): (settings: WorkerSettings, policy: PolicyHandle) => QueueWorker {
  /** An open worker keeps its queue's policy declared. */
  const openIds = new Map<number, PolicyHandle>();
  let lastId = 0;
  internals.onStart((context) => context.connect(WORKERS));
  return (settings, policy) => {
    assertNotClosed(internals, WORK);
    const onReload = redeclare(internals, `worker ${settings.queue}`);
    if (openIds.size >= MAX_WORKERS) {
      throw new RangeError(
        `Cannot ${WORK} as this ${owner} has ${MAX_WORKERS}: start one for each queue, with a higher 'concurrency'`,
      );
    }
    const id = ++lastId;
    openIds.set(id, policy);
    let closeRunning: ReturnType<typeof runWorker> | undefined;
    internals.onStart((context) => {
      if (openIds.has(id)) closeRunning = runWorker(context, id, settings);
    });
    const close: QueueWorker["close"] = async ({ signal } = {}) => {
      openIds.delete(id);
      const closed = closeRunning?.(signal);
      if (closed && !signal?.aborted) await internals.waiting(closed).catch(() => {});
    };
    onReload(() => void close().catch(() => {}));
    return Object.freeze({ close, [Symbol.asyncDispose]: () => close() });
  };
}

/** Runs a worker in its host. The returned function closes it, and releases its tasks if `signal` aborts. */
function runWorker(
  context: Caller & Partial<Pick<Engine, "revoke">>,
  id: number,
  { handler, ...limits }: WorkerSettings,
): (signal: AbortSignal | undefined) => Promise<void> {
  const workers = context.connect(WORKERS);
  const relayed: RelayedTasks = {
    running: new Set(),
    pacer: context.pacer,
    holdSlots: (change) => workers.holdSlots(id, change),
  };
  // The call rejects if the engine's thread ends, which also ends the worker.
  const ended = detached(() => workers.run(id, limits, runnerOf(handler, context, relayed)))
    .catch(() => {});
  return async (signal) => {
    const release = (): void => {
      const reason = new StoppedError("finish a task");
      workers.release(id, reason);
      for (const task of relayed.running) context.revoke?.(task, reason);
    };
    workers.close(id);
    if (signal?.aborted) return release();
    signal?.addEventListener("abort", release);
    await (signal ? abortable(ended, signal) : ended).catch(() => {});
    signal?.removeEventListener("abort", release);
  };
}
