import { encodeResult } from "../../jobs/queue/data.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { parseTaskName } from "../../jobs/queue/core/records.ts";
import { decodeMutable } from "../../store/values.ts";
import type { TaskHandler } from "./types.ts";
import type { Held } from "../../coordination/leaderships.ts";

/**
 * Runs a task on the application side, and resolves to its encoded result if that is kept.
 *
 * @param startByMs The wall time after which the task may have gone to another worker.
 */
export type TaskRunner = (
  name: string,
  attempt: number,
  token: number,
  data: string,
  keepsResult: boolean,
  startByMs: number,
  abort: { readonly signal: AbortSignal },
) => Promise<string | undefined>;

/** Wraps a user's handler. @param relayed Gets the signals of the running tasks that came from another thread. */
export function runnerOf(
  handler: TaskHandler<unknown>,
  wallMs: () => number,
  relayed?: Set<Pick<Held, "signal">>,
): TaskRunner {
  return async (name, attempt, token, data, keepsResult, startByMs, abort) => {
    if (startByMs < Infinity && wallMs() >= startByMs) throw leaseExpired();
    const { id, key } = parseTaskName(name);
    if (startByMs < Infinity) relayed?.add(abort);
    try {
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
      relayed?.delete(abort);
    }
  };
}

export function leaseExpired(): ClusterError {
  return new ClusterError(
    "gone",
    "The worker's lease has expired: it could not reach the cluster, or was blocked for 'stalledAfterMs'",
  );
}
