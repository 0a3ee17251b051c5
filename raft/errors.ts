/**
 * Errors thrown by a node's methods.
 *
 * @module
 */
import type { NodeId } from "./core/entry.ts";

/**
 * The outcome of a failed proposal.
 *
 * - `not-proposed`: it was not appended anywhere. Nothing happened; trying again is safe.
 * - `dropped`: it was appended, and another entry was committed in its place. Nothing happened; trying again is safe.
 * - `unknown`: it may be committed, now or later, or never. Trying again may apply it twice, unless it carries a session.
 */
export type ProposalOutcome = "not-proposed" | "dropped" | "unknown";

/** Why a proposal did not succeed. */
export type ProposalFailure =
  /** This node does not lead, or the leader is not known. */
  | "notLeader"
  /** Leadership is being handed over. */
  | "transferring"
  /** The queue is full. */
  | "overloaded"
  /** The command exceeds `maxCommandBytes`. */
  | "tooLarge"
  /** It waited longer than `enqueueTimeoutMs` to be appended. */
  | "enqueueTimeout"
  /** It took longer than `timeoutMs`. */
  | "timeout"
  /** The caller's signal aborted. */
  | "aborted"
  /** Another leader's entry was committed at its index. */
  | "superseded"
  /** A snapshot covers its index, so this node cannot tell which entry was committed. */
  | "snapshot"
  /** Its session is unknown or older than what the group remembers. */
  | "sessionExpired"
  /** Another configuration change is in progress. */
  | "configPending"
  /** The change of the configuration is illegal now. */
  | "configIllegal"
  /** The configuration is not the expected one any more. */
  | "configChanged"
  /** The node is closed. */
  | "closed"
  /** The node's storage or state machine failed. */
  | "halted";

/** The leader to retry on. */
export interface LeaderHint {
  /** The leader, as far as this node knows. */
  readonly id: NodeId;
  /** The leader's address, if the configuration has it. */
  readonly address: string | undefined;
}

/** Returns the leader hint or underlying failure for an error message. */
function explained(reason: string, leader: LeaderHint | undefined, cause: unknown): string {
  if (reason === "notLeader" || reason === "noLeader") {
    if (leader === undefined) return "no leader is known yet";
    return `${leader.id} leads${leader.address === undefined ? "" : `, at ${leader.address}`}`;
  }
  if (reason !== "halted" || !(cause instanceof Error)) return "";
  return cause.cause instanceof Error ? `${cause.message}: ${cause.cause.message}` : cause.message;
}

/** A proposal did not succeed. Look at {@link ProposalError.outcome} before trying again. */
export class ProposalError extends Error {
  /** For `switch` across realms. */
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
    const because = detail || explained(reason, leader, cause);
    super(`Cannot commit a proposal (${reason}, ${outcome})${because && `: ${because}`}`, {
      cause,
    });
    this.outcome = outcome;
    this.reason = reason;
    this.leader = leader;
  }
}

/** A linearizable read, or a check of leadership, did not succeed. Nothing happened; trying again is safe. */
export class ReadError extends Error {
  /** For `switch` across realms. */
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
    options?: ErrorOptions,
  ) {
    const because = explained(reason, leader, options?.cause);
    super(`Cannot serve a read (${reason})${because && `: ${because}`}`, options);
    this.reason = reason;
    this.leader = leader;
  }
}

/** Leadership was not handed over. */
export class TransferError extends Error {
  /** For `switch` across realms. */
  override readonly name = "TransferError";
  /** The cause of the failure. */
  readonly reason: string;

  /** Creates the error. */
  constructor(reason: string) {
    super(`Cannot transfer leadership (${reason})`);
    this.reason = reason;
  }
}

/** The store holds state already, and `bootstrap` was asked for with another configuration. Nothing changed. */
export class AlreadyBootstrappedError extends Error {
  /** For `switch` across realms. */
  override readonly name = "AlreadyBootstrappedError";
}
