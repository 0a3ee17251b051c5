/**
 * The errors of BullMQ's commands.
 *
 * @module
 */
// A named import would be a SyntaxError with BullMQ 5.
import * as bullmq from "bullmq";
import { ClusterError } from "../../../coordination/errors.ts";
import { FAILURE } from "../core/failures.ts";

/** @throws {Error} When the installed BullMQ has no backend interface. */
export function assertSupportedVersion(): void {
  if (bullmq.RedisQueueBackend !== undefined) return;
  throw new Error(
    "Cannot use BullMQ as the adapter needs BullMQ 6.0.10 or later, and an older one is installed: install bullmq@6",
  );
}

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
      "Cannot add to a BullMQ queue as the memory budget is full (see cluster.health): remove jobs with queue.clean(), set removeOnComplete and removeOnFail, or raise maxDataBytes",
    );
  }
  // Applications match these messages. BullMQ exports them only as this method, which uses no connection.
  return bullmq.RedisQueueBackend.prototype.finishedErrors({ code, ...failed } as never);
}
