/**
 * The errors of BullMQ's backend, and what a failed request means.
 *
 * @module
 */
import { RedisQueueBackend } from "bullmq";
import { ClusterError } from "../../../coordination/errors.ts";
import { FAILURE } from "../core/failures.ts";

type Failed = Error & Partial<Pick<ClusterError, "reason" | "outcome">>;

/** What BullMQ's message for a failure names. */
export interface FailedCommand {
  readonly command: string;
  readonly jobId?: string | undefined;
  readonly parentKey?: string | undefined;
  readonly state?: string;
}

/** Returns a command's result, or throws the error that BullMQ has for its failure. */
export function checked<T>(result: T, failed: FailedCommand): T {
  if (typeof result === "number" && result < 0) throw errorOf(result, failed);
  return result;
}

export function errorOf(code: number, failed: FailedCommand): Error {
  if (code === FAILURE.full) {
    return new ClusterError(
      "full",
      "Cannot add to a BullMQ queue as the memory budget is full (see cluster.health): set removeOnComplete and removeOnFail, clean the queue, or raise maxDataBytes",
    );
  }
  // Applications match these messages. BullMQ exports them only as this method, which uses no connection.
  return RedisQueueBackend.prototype.finishedErrors({ code, ...failed } as never);
}

/** BullMQ takes this code for a lost connection. After any other error a worker would try again without a pause. */
export function closedError(what: string, cause?: unknown): Error {
  const error = new Error(`Cannot use BullMQ as ${what} is closed`, { cause });
  return Object.assign(error, { code: "ECONNREFUSED" });
}

/** By name, as the member may come from another copy of the package. */
export function isStopped(error: unknown): boolean {
  return (error as Error).name === "StoppedError";
}

export function mayHaveRun(error: unknown): boolean {
  const { name, outcome } = error as Failed;
  return name !== "TypeError" && outcome !== "not-done";
}

/** Whether only an operator can end a failure. A client also reports a restarting member as an old one. */
export function isMistake(error: unknown): boolean {
  const { name, reason, message } = error as Failed;
  return name === "TypeError" || reason === "otherSecret" || reason === "noAgreement" ||
    (reason === "upgradePending" && !message.startsWith("Cannot finish the call"));
}
