/**
 * Raft protocol messages.
 *
 * ```txt
 * candidate ── vote ──► all voters        leader ── append ──────► each member
 *           ◄─ voteReply ─                       ◄─ appendReply ──
 *                                         leader ── heartbeat ───► each member
 *                                                ◄─ heartbeatReply
 * leader ── timeoutNow ──► transfer target
 * leader ── snapshot (dedicated stream) ──► lagging member
 * member ── readIndex ──► leader ── readIndexReply ──► member
 * ```
 *
 * @module
 */
import type { Entry, Index, NodeId, SnapshotMeta, Term } from "./entry.ts";

/**
 * Fields common to all messages. `term` is 0 in `readIndex` and `readIndexReply`, which stay valid
 * across leader changes.
 */
export interface Envelope {
  /** The sender's ID, which is only as trustworthy as the transport. */
  readonly from: NodeId;
  /** The receiver. */
  readonly to: NodeId;
  /** The sender's term. A pre-vote request and its grant carry the candidate's next term. */
  readonly term: Term;
}

/** The AppendEntries request (§5.3). Without entries it serves as a probe. */
export interface AppendMessage extends Envelope {
  /** Always `"append"`. */
  readonly type: "append";
  /** The index immediately before `entries`. */
  readonly prevIndex: Index;
  /** The term at `prevIndex`. */
  readonly prevTerm: Term;
  /** The leader's commit index. The receiver caps it at the last index this message verifies. */
  readonly commit: Index;
  /** Contiguous from `prevIndex + 1`, with non-decreasing terms. */
  readonly entries: readonly Entry[];
}

/** The response to an append or snapshot. */
export interface AppendReplyMessage extends Envelope {
  /** Always `"appendReply"`. */
  readonly type: "appendReply";
  /** Whether the logs did not match at `prevIndex`. */
  readonly rejected: boolean;
  /**
   * On success, the last matching index, which is durable on the follower. On rejection, the
   * `prevIndex` that did not match.
   */
  readonly index: Index;
  /**
   * On rejection, the follower's highest index at or below `index` whose term is at most
   * `prevTerm`. Otherwise 0.
   */
  readonly hintIndex: Index;
  /** The term at `hintIndex`. */
  readonly hintTerm: Term;
}

/** Maintains leadership and carries the commit index and read round. */
export interface HeartbeatMessage extends Envelope {
  /** Always `"heartbeat"`. */
  readonly type: "heartbeat";
  /** The commit index capped at the receiver's match index, so no consistency check is needed. */
  readonly commit: Index;
  /** Increases with each heartbeat broadcast. The response echoes it. */
  readonly round: number;
}

/** The response to a heartbeat. */
export interface HeartbeatReplyMessage extends Envelope {
  /** Always `"heartbeatReply"`. */
  readonly type: "heartbeatReply";
  /** The round being acknowledged. */
  readonly round: number;
}

/** The RequestVote request (§5.2), or its PreVote form (thesis §9.6). */
export interface VoteMessage extends Envelope {
  /** Always `"vote"`. */
  readonly type: "vote";
  /** The index of the candidate's last entry. */
  readonly lastIndex: Index;
  /** The term of the candidate's last entry. */
  readonly lastTerm: Term;
  /** Whether this is a pre-vote, which changes no term or vote. */
  readonly preVote: boolean;
  /** Whether this election is a leadership transfer, which bypasses leases. */
  readonly transfer: boolean;
}

/** The response to a vote request. */
export interface VoteReplyMessage extends Envelope {
  /** Always `"voteReply"`. */
  readonly type: "voteReply";
  /** Whether the request was a pre-vote. */
  readonly preVote: boolean;
  /** Whether the vote was granted. */
  readonly granted: boolean;
}

/** Makes the target of a leadership transfer campaign immediately (thesis §3.10). */
export interface TimeoutNowMessage extends Envelope {
  /** Always `"timeoutNow"`. */
  readonly type: "timeoutNow";
}

/**
 * The InstallSnapshot request (§7). It reaches the receiver's core only after the data is durable
 * in its snapshot store.
 */
export interface SnapshotMessage extends Envelope {
  /** Always `"snapshot"`. */
  readonly type: "snapshot";
  /** The snapshot's metadata. */
  readonly meta: SnapshotMeta;
}

/** Requests a read index from the leader (thesis §6.4). */
export interface ReadIndexMessage extends Envelope {
  /** Always `"readIndex"`. */
  readonly type: "readIndex";
  /** A request ID chosen by the sender. */
  readonly read: number;
}

/** The ReadIndex response. Index 0 means that the node is not the leader or is overloaded. */
export interface ReadIndexReplyMessage extends Envelope {
  /** Always `"readIndexReply"`. */
  readonly type: "readIndexReply";
  /** The request ID. */
  readonly read: number;
  /** The index to apply before serving the read, or 0. */
  readonly index: Index;
}

/** Any Raft protocol message. */
export type Message =
  | AppendMessage
  | AppendReplyMessage
  | HeartbeatMessage
  | HeartbeatReplyMessage
  | VoteMessage
  | VoteReplyMessage
  | TimeoutNowMessage
  | SnapshotMessage
  | ReadIndexMessage
  | ReadIndexReplyMessage;
