/**
 * The meaning of a failed request. This file does not import BullMQ, so that the simulator need not.
 *
 * @module
 */
import type { ClusterError } from "../../../coordination/errors.ts";

type Failed = Error & Partial<Pick<ClusterError, "reason" | "outcome">>;

/** The promise of the member or client has rejected, so no request will ever succeed. */
export class NoHostError extends TypeError {}

/** BullMQ takes this code for a lost connection. After any other error a worker would try again without a pause. */
export function closedError(what: string, cause?: unknown): Error {
  const error = new Error(`Cannot use BullMQ as ${what} is closed`, { cause });
  return Object.assign(error, { code: "ECONNREFUSED" });
}

/** By name, as the member may come from another copy of the package. */
export function isStopped(error: unknown): boolean {
  return (error as Error).name === "StoppedError" || (error as Failed).reason === "failed";
}

export function mayHaveRun(error: unknown): boolean {
  const { name, outcome } = error as Failed;
  return name !== "TypeError" && outcome !== "not-done";
}

/** Whether only an operator can end a failure. */
export function isMistake(error: unknown): boolean {
  const { name, reason } = error as Failed;
  return name === "TypeError" || reason === "otherSecret" || reason === "noAgreement";
}
