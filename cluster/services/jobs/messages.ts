/**
 * The requests between members about locks, singletons and jobs. They are sent as JSON, so
 * a renamed tag or field needs an entry in `engine/codec.ts`.
 *
 * @module
 */
import { tooFewReplicas } from "../../coordination/core/replicas/min_replicas.ts";
import type { State } from "../../coordination/core/state.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { exponentialBackoffMs } from "../../../kit/pure/backoff.ts";
import type { RequestOrder } from "../../../kit/pure/request_order.ts";
import type { Claim } from "./core/claims.ts";
import type { Declaration } from "./core/declarations.ts";
import type { AnyGrant, LockGrant } from "./core/grant.ts";

/** A session's declarations and lock requests for one partition. */
export interface SessionUpdate {
  readonly type: "wishes";
  readonly session: number;
  /** Sequence number, so that a late message cannot replace newer declarations. */
  readonly number: number;
  /** All declarations for the partition; omitted while the leader knows them. */
  readonly declarations?: readonly Declaration[] | undefined;
  readonly waits: readonly (readonly [id: number, name: string])[];
  readonly cancels: readonly number[];
  /** Leaders of release 0.9.0 grant free locks in the response only with this. */
  readonly inline: true;
}

/** A token for each of `waits` that is granted, and `null` for each that is queued. */
export type UpdateResponse = "full" | readonly (number | null)[];

/** Identifies a client's call for a lock. Its session is a random number, which no member's reaches. */
export type LeasedTicket = Pick<LockGrant, "name" | "session" | "id">;

/** A client's request, which any member passes on. Each may be repeated. */
export type LeaseRequest =
  & LeasedTicket
  /** The member adds that of the client's request. */
  & { readonly order?: RequestOrder | undefined }
  & (
    /** Takes or renews a ticket, and waits for its lock, at most for `waitMs`. */
    | {
      readonly type: "acquire";
      readonly leaseMs: number;
      readonly waitMs: number;
      readonly ifAvailable: boolean;
    }
    | { readonly type: "renew"; readonly token: number }
    | { readonly type: "release" }
  );

/**
 * To `acquire`: the token, `queued`, `taken`, `full` or `overloaded`; or `late` if it has no ticket and
 * its order is not the client's latest. To the others: `done`, or `lost` for a renewal.
 */
export type LeaseResponse =
  | number
  | "queued"
  | "taken"
  | "full"
  | "overloaded"
  | "late"
  | "done"
  | "lost";

export type LeaderRequest =
  | SessionUpdate
  | LeaseRequest
  | { readonly type: "claim"; readonly name: string } & Claim
  /** Whether a session has a run, or may be given one. `name` limits that to one job. */
  | { readonly type: "reliesOn"; readonly session: number; readonly name?: string }
  /** `true` if the ticket waits for a holder; otherwise retry until it is granted. */
  | { readonly type: "isBlocked"; readonly session: number; readonly id: number }
  /** Starts a run of a job now. */
  | { readonly type: "run"; readonly name: string; readonly by: string }
  | { readonly type: "stats"; readonly name: string };

export type PartitionRequest = LeaderRequest & {
  readonly partition: number;
  readonly epoch: number;
  /** Numbers each attempt of the sending member. */
  readonly attempt?: RequestOrder;
};

/** A new leader asks a session for the locks that it holds. */
export interface HeldLocksRequest {
  readonly type: "heldLocks";
  readonly partition: number;
  readonly epoch: number;
  readonly session: number;
  /** Asks the receiver to forward it to that session. */
  readonly relay: boolean;
}

export type JobsRequest =
  | PartitionRequest
  | HeldLocksRequest
  /** `poll` is an offer of a lock whose reply does not wait for the release. */
  | { readonly type: "offer" | "poll"; readonly partition: number; readonly grant: AnyGrant }
  | { readonly type: "clock" };

/**
 * Sends a request to the member with a session, which may be this one. `null` means retry. Never
 * rejects.
 */
export type SendRequest = <T>(session: number, message: JobsRequest) => Promise<T | null>;

/** The warning of a member or client that has lost a lock. */
export function lockLostMessage(reason: Error): string {
  return reason.name === "StoppedError"
    ? "a lock was lost, as it was not released before close(): call its release(), or end its work, first"
    : "a lock was lost during its work, so another caller may hold it: stop when 'signal' aborts, and fence writes with 'token'";
}

/** The delay after a number of consecutive failures. */
export function backoffMs(failures: number): number {
  return exponentialBackoffMs(5, failures, 250);
}

/** The error of a call that no leader acknowledged. */
export function leaderTimeoutError(
  action: string,
  name: string,
  { state, partition }: { readonly state: State; readonly partition: number },
): ClusterError {
  const cause = tooFewReplicas(state, partition) ?? "see cluster.health";
  return new ClusterError(
    "noMajority",
    `Cannot ${action} as no leader of "${name}" acknowledged it in time: ${cause}`,
  );
}

/** The error of a call that exceeds a replica's storage limit. */
export function fullError(action: string, name: string): ClusterError {
  return new ClusterError(
    "full",
    `Cannot ${action} as a member with a replica of "${name}" is full: delete data, or add members`,
  );
}
