import { encodeResult } from "../caller/data.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { parseTaskName } from "../core/records.ts";
import { decodeMutable } from "../../../store/values.ts";
import type { TaskHandler } from "./task_handler.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import { callGuarded } from "../../../../kit/guard.ts";
import type { Pacer } from "../../../../kit/scheduling/pacer.ts";

/**
 * A runner returns this if the claim ran out while the task waited to start. The task is released.
 */
export const DECLINED = false;

/**
 * Runs a task on the application side, and resolves to its encoded result if that is kept.
 *
 * @param startByMs The wall time after which the task may have gone to another worker.
 * @param onStart Called just before the handler.
 */
export type TaskRunner = (
  name: string,
  attempt: number,
  token: number,
  data: string,
  keepsResult: boolean,
  startByMs: number,
  abort: { readonly signal: AbortSignal },
  onStart?: () => unknown,
) => Promise<string | undefined | typeof DECLINED>;

/** The application thread's state for tasks that an engine on another thread has claimed. */
export interface RelayedTasks {
  /** The runner keeps the signal of each task here until the task has ended. */
  readonly running: Set<Pick<Held, "signal">>;
  readonly pacer: Pacer;
  readonly holdSlots: (change: number) => void;
}

/** Wraps a user's handler in a runner, which decodes the task and encodes its result. */
export function runnerOf(
  handler: TaskHandler<unknown>,
  { wallMs }: { readonly wallMs: () => number },
  relayed?: RelayedTasks,
): TaskRunner {
  return async (name, attempt, token, data, keepsResult, startByMs, abort, onStart) => {
    if (startByMs < Infinity && wallMs() >= startByMs) throw leaseExpired();
    const { id, key } = parseTaskName(name);
    try {
      if (startByMs < Infinity && relayed !== undefined) {
        relayed.running.add(abort);
        await new Promise((start) => relayed.pacer.startJob(start, null));
        if (abort.signal.aborted || wallMs() >= startByMs) return DECLINED;
      }
      if (onStart !== undefined) callGuarded(onStart, () => {}); // the engine has ended
      const returned = await handler(
        Object.freeze({
          id,
          key,
          data: decodeMutable(data),
          attempt,
          token,
          get signal() {
            return abort.signal;
          },
        }),
      );
      return keepsResult ? encodeResult(returned) : undefined;
    } finally {
      if (relayed?.running.delete(abort)) paceSlot(relayed.pacer, relayed.holdSlots);
    }
  };
}

/**
 * Keeps the slot of a task that has ended from claiming while the event loop is behind. Call it on
 * the handler's thread, whose pacer knows that.
 */
export function paceSlot(pacer: Pacer, holdSlots: (change: number) => void): void {
  const held = pacer.endJob();
  if (held === undefined) return;
  holdSlots(1);
  void held.then(() => holdSlots(-1));
}

export function leaseExpired(): ClusterError {
  return new ClusterError(
    "gone",
    "The worker's lease has expired: it could not reach the cluster, or was blocked for 'stalledAfterMs'",
  );
}

/** An attempt has outlasted its worker's `timeoutMs`. */
export class TaskTimeout extends Error {
  override readonly name = "TimeoutError";

  constructor(queue: string, timeoutMs: number) {
    super(
      `A task of "${queue}" timed out after ${timeoutMs} ms: find what hangs, or raise 'timeoutMs'`,
    );
  }
}
