/**
 * Errors thrown by a node's methods.
 *
 * @module
 */
import type { NodeId } from "./core/entry.ts";

/**
 * The outcome of a failed proposal.
 *
 * - `not-proposed`: the command is in no log. Retrying is safe.
 * - `dropped`: the command was appended, but another entry was committed at its index. Retrying is
 *   safe.
 * - `unknown`: the command may be committed now, later or never. Retrying may apply it twice unless
 *   it carries a session.
 */
export type ProposalOutcome = "not-proposed" | "dropped" | "unknown";

/** The reason a proposal failed. */
export type ProposalFailure =
  /** This node is not the leader, or no leader is known. */
  | "notLeader"
  /** A leadership transfer is in progress. */
  | "transferring"
  /** The queue is full, or the log is, as snapshots fail. */
  | "overloaded"
  /** The command exceeds `maxCommandBytes`. */
  | "tooLarge"
  /** The proposal was not appended within `enqueueTimeoutMs`. */
  | "enqueueTimeout"
  /** The proposal did not complete within `timeoutMs`. */
  | "timeout"
  /** The caller's signal aborted. */
  | "aborted"
  /** Another leader's entry was committed at its index. */
  | "superseded"
  /** A snapshot covers its index, so this node cannot tell which entry was committed. */
  | "snapshot"
  /** The proposal's session or stored result was evicted. */
  | "sessionExpired"
  /**
   * The command was applied once, by an earlier attempt, but this member lacks its result: the
   * result codec failed, or a state machine on disk has restarted. Do not propose it again. The
   * outcome is `unknown`, so that it is never taken for one that is safe to repeat.
   */
  | "resultLost"
  /** Another configuration change is in progress. */
  | "configPending"
  /** The change is invalid for the current configuration. */
  | "configIllegal"
  /** The active configuration is not at `expectedConfigIndex`. */
  | "configChanged"
  /** The node is closed. */
  | "closed"
  /** The node's storage or state machine failed. */
  | "halted";

/** The leader to retry on. */
export interface LeaderHint {
  /** The last known leader's ID. */
  readonly id: NodeId;
  /** The leader's address, if the configuration has it. */
  readonly address: string | undefined;
}

/** Returns the leader hint or underlying failure for an error message. */
function explain(reason: string, leader: LeaderHint | undefined, cause: unknown): string {
  if (reason === "notLeader" || reason === "noLeader") {
    if (leader === undefined) return "no leader is known yet";
    return `${leader.id} leads${leader.address === undefined ? "" : `, at ${leader.address}`}`;
  }
  if (reason !== "halted" || !(cause instanceof Error)) return "";
  return cause.cause instanceof Error ? `${cause.message}: ${cause.cause.message}` : cause.message;
}

/** A proposal failed. Check {@link ProposalError.outcome} before retrying. */
export class ProposalError extends Error {
  /** The class name, which unlike `instanceof` works across realms. */
  override readonly name = "ProposalError";
  /** Whether the proposal may have taken effect. */
  readonly outcome: ProposalOutcome;
  /** The cause of the failure. */
  readonly reason: ProposalFailure;
  /** The leader, if known to be another node. */
  readonly leader: LeaderHint | undefined;

  /** Creates the error. */
  constructor(
    { outcome, reason, leader, detail, cause }: {
      readonly outcome: ProposalOutcome;
      readonly reason: ProposalFailure;
      readonly leader?: LeaderHint | undefined;
      readonly detail?: string;
      readonly cause?: unknown;
    },
  ) {
    const because = detail || explain(reason, leader, cause);
    super(`Cannot commit a proposal (${reason}, ${outcome})${because && `: ${because}`}`, {
      cause,
    });
    this.outcome = outcome;
    this.reason = reason;
    this.leader = leader;
  }
}

/** A linearizable read or leadership check failed. Retrying is safe. */
export class ReadError extends Error {
  /** The class name, which unlike `instanceof` works across realms. */
  override readonly name = "ReadError";
  /** The cause of the failure. */
  readonly reason:
    | "noLeader"
    | "notLeader"
    | "timeout"
    | "aborted"
    | "overloaded"
    | "closed"
    | "halted";
  /** The leader, if known to be another node. */
  readonly leader: LeaderHint | undefined;

  /** Creates the error. */
  constructor(
    reason: ReadError["reason"],
    leader?: LeaderHint | undefined,
    options?: ErrorOptions & { readonly detail?: string | undefined },
  ) {
    const because = options?.detail ?? explain(reason, leader, options?.cause);
    super(`Cannot serve a read (${reason})${because && `: ${because}`}`, options);
    this.reason = reason;
    this.leader = leader;
  }
}

/** A leadership transfer failed. */
export class TransferError extends Error {
  /** The class name, which unlike `instanceof` works across realms. */
  override readonly name = "TransferError";
  /** The cause of the failure. */
  readonly reason: string;

  /** Creates the error. */
  constructor(reason: string) {
    super(`Cannot transfer leadership (${reason})`);
    this.reason = reason;
  }
}

/** The store already has state that conflicts with `bootstrap`. The store is unchanged. */
export class AlreadyBootstrappedError extends Error {
  /** The class name, which unlike `instanceof` works across realms. */
  override readonly name = "AlreadyBootstrappedError";
}
