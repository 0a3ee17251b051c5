/**
 * Why a request to an object failed, for callers and for HTTP clients.
 *
 * @module
 */
import { ClusterError } from "../../coordination/errors.ts";

const CAUSES = {
  noOwner: "no member served it in time: see cluster.health",
  noMajority: "this member cannot reach a majority: see cluster.health",
  notRunning: "this member is not started yet, or is closed",
  unknownKind: "its owner does not know its kind: call objects() on every member that has a weight",
  notStarted:
    "it did not start in time: its 'make' hangs, or too few replicas of its data are available",
  overloaded: "it or its member has too many pending requests: try again later",
  restoring: "a restore is in progress: try again after it",
  ownerLost: "its owner was lost before it responded",
  notSaved: "its write was rejected, or not committed in time: see the owner's log",
} as const;

/** The `reason` of a `ClusterError` of objects. */
export type Failure = keyof typeof CAUSES;

/** Names an object in a message. */
export function labelOf({ kind, key }: { readonly kind: string; readonly key: string }): string {
  return `${kind} ${JSON.stringify(key)}`;
}

/** Gateways recognize the owner's error by this message. */
export function unknownMethodMessage(label: string, method: string): string {
  return `Cannot call '${method}' of the object ${label} as it has no such method`;
}

/** The error for a caller. `mayHaveRun`: whether a handler may have begun. */
export function failureOf(
  label: string,
  reason: Failure,
  mayHaveRun: boolean,
  cause: string = CAUSES[reason] ?? reason,
): ClusterError {
  return new ClusterError(reason, `Cannot use the object ${label} as ${cause}`, {
    outcome: mayHaveRun ? "unknown" : "not-done",
  });
}

/** The same for an HTTP client. */
export function unavailable(reason: Failure, mayHaveRun: boolean, retryAfterS = 1): Response {
  return Response.json(
    { reason, outcome: mayHaveRun ? "unknown" : "not-done" },
    { status: 503, headers: { "retry-after": String(retryAfterS) } },
  );
}
