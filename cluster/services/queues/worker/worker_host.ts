/**
 * The interface between a worker and its process, which is a member or a client.
 *
 * @module
 */
import type { MemberContext } from "../../../coordination/member_context.ts";
import type { SessionCover } from "../core/claim_leases.ts";
import type { Command, Renewal, Report } from "../core/commands.ts";
import type { Isolation } from "../core/isolation.ts";
import type { QueueCounters } from "../caller/counters.ts";
import type { Ready, Watch } from "../caller/method.ts";

/** A request of a worker to a partition's leader. Only `claim` is not idempotent. */
export type WorkerCommand =
  | Extract<Command, { readonly type: "claim" | "report" | "cancel" }>
  | Renewal;

/** The identity of one claim request. */
export interface Claimant {
  readonly session: number;
  readonly id: number;
  /** The address of a member, at which leaders can check that it still runs. A client has none. */
  readonly addr?: string | undefined;
}

/** The parts of a member or client that its workers use. */
export type WorkerProcess = Pick<
  MemberContext,
  "clock" | "wallMs" | "defer" | "logger" | "application" | "pacer"
>;

/** Everything that a worker needs from its process. Members and clients differ only in `link`. */
export interface WorkerHost extends WorkerProcess, Pick<LeaderLink, "fail"> {
  readonly link: LeaderLink;
  /** Aborts when the member or client has closed, after which nothing can be sent. */
  readonly stopped: AbortSignal;
  /** All workers of the member or client share this, since a crash would end them all. */
  readonly isolation: Isolation;
  /** The batches of reports that no leader has committed yet, including those of closed workers. */
  readonly unconfirmedReports: Set<readonly Report[]>;
}

/**
 * A worker's way to the leaders, and the terms on which it holds claims. A member's session covers its
 * claims (`engine/session_link.ts`), whereas a client renews a lease on each (`client/lease_links.ts`).
 */
export interface LeaderLink {
  /** Whether the worker may send a claim now. While this is false, the worker polls it. */
  readonly canClaim: boolean;
  /** The length of the lease on a member's session. It is `Infinity` for a client, which has none. */
  readonly sessionLeaseMs: number;
  /** A claim request that the worker has given up may still reach a leader for this long. */
  readonly lateClaimMs: number;
  /** The sessions of the members that lead partitions. A change makes a new array. */
  readonly leaders: readonly number[];
  /** Handles an error that is a bug in the worker. A member stops, and a client logs it. */
  readonly fail: (error: unknown) => void;
  /**
   * Starts the link's background work, which lasts until `closing` aborts. The link calls `changed`
   * whenever `leaders` has changed.
   */
  open?(closing: AbortSignal, changed: () => void): void;
  /** Returns a queue's counters. A client has none, since the member that relays for it counts. */
  countersOf?(queue: string): QueueCounters;
  nextClaim(): Claimant;
  /** Whether reports may travel in a claim: no policy may delay the claim. */
  canReportInClaim(queue: string): boolean;
  coverOf(session: number): SessionCover;
  /** See `WatchBatches.watch`. */
  watch(request: Watch, signal: AbortSignal): Promise<Ready | null>;
  /** Sends a command to a partition's leader. It rejects as a call to a store does. */
  send(partition: number, command: WorkerCommand): Promise<string | null>;
}
