/**
 * The contract between the Raft core and its driver.
 *
 * The core is a pure state machine that maps a {@link RaftInput} and a timestamp to
 * {@link RaftEffect}s. It keeps the uncompacted log in memory, so it never reads storage. It writes
 * through `persist` effects.
 *
 * **Safety depends on effect order.** Within a step, an effect after a `persist` must wait until
 * that write and all earlier ones are durable. Effects before it may overlap the write, so a leader
 * replicates in parallel with its disk. Effects of a later step wait only if a `persist` precedes
 * them in that step, so heartbeats never wait for the disk. Writes become durable, and are
 * acknowledged with `persisted`, in token order.
 *
 * @module
 */
import type {
  ClusterConfig,
  Entry,
  HardState,
  Index,
  NodeId,
  SnapshotMeta,
  Term,
} from "./entry.ts";
import type { Message, SnapshotMessage } from "./message.ts";

/** One operation in a configuration change. */
export type MemberChange =
  /** Adds a voter or promotes a learner. The address replaces any previous one. */
  | { readonly type: "addVoter"; readonly id: NodeId; readonly address: string }
  /** Adds a learner or demotes a voter. */
  | { readonly type: "addLearner"; readonly id: NodeId; readonly address: string }
  /** Removes a member. Removing a non-member has no effect. */
  | { readonly type: "remove"; readonly id: NodeId };

/** A configuration change. */
export type ConfigChange =
  | {
    readonly type: "change";
    readonly changes: readonly MemberChange[];
    /**
     * `auto` uses joint consensus only if more than one voter changes, and `joint` always does.
     * Both leave the joint configuration automatically. `explicit` always uses it and requires
     * `leaveJoint`.
     */
    readonly transition: "auto" | "joint" | "explicit";
  }
  /** Leaves a joint configuration. */
  | { readonly type: "leaveJoint" };

/** An input to the core. The caller chooses request IDs, which must be unique while pending. */
export type RaftInput =
  /** Signals that {@link RaftCoreContract.deadline} has been reached. A no-op before then. */
  | { readonly type: "timeout" }
  /** A message from a peer. `snapshot` messages arrive as `snapshotReceived` instead. */
  | { readonly type: "message"; readonly message: Message }
  /** Appends commands in order as one batch. Results in `proposed` or `rejected`. */
  | {
    readonly type: "propose";
    readonly proposal: number;
    readonly commands: readonly Uint8Array[];
  }
  /**
   * Changes the configuration, provided that the latest one is at `expectedConfigIndex` if that is
   * set. Results in `proposed` or `rejected`.
   */
  | {
    readonly type: "changeConfig";
    readonly proposal: number;
    readonly change: ConfigChange;
    readonly expectedConfigIndex?: Index;
  }
  /**
   * Requests the index at which a linearizable read may be served. Results in `readReady` or
   * `readFailed`. `byRound` forces a heartbeat round even under a lease.
   */
  | { readonly type: "readIndex"; readonly read: number; readonly byRound?: boolean }
  /**
   * Transfers leadership to a voter, by default the most up-to-date. Results in `transferEnded`.
   */
  | { readonly type: "transferLeadership"; readonly to?: NodeId }
  /** Starts an election as if the election timeout had elapsed. */
  | { readonly type: "campaign" }
  /** A failure detector reports the leader as down, so pre-votes may be granted early. */
  | { readonly type: "forgetLeader" }
  /** A leader becomes a follower, and leaves the next election to the others. */
  | { readonly type: "stepDown" }
  /** The election timeout does not expire for this long. It replaces an earlier postponement. */
  | { readonly type: "postponeElection"; readonly forMs: number }
  /** This `persist` and all earlier ones are durable. */
  | { readonly type: "persisted"; readonly token: number }
  /** The state machine has applied all entries through `index`. */
  | { readonly type: "applied"; readonly index: Index }
  /** A received snapshot is complete and durable under `message.meta.id`. */
  | { readonly type: "snapshotReceived"; readonly message: SnapshotMessage }
  /** A `restore` effect has completed. */
  | { readonly type: "restored"; readonly index: Index }
  /** A snapshot of the local state machine is durable in the store. */
  | { readonly type: "snapshotTaken"; readonly meta: SnapshotMeta }
  /** The transport could not reach a member. */
  | { readonly type: "unreachable"; readonly node: NodeId }
  /** A snapshot transfer ended. `ok` means that the receiver accepted all of it. */
  | { readonly type: "snapshotSent"; readonly node: NodeId; readonly ok: boolean };

/** The reason a proposal was not appended. A rejected proposal never takes effect. */
export type RejectReason =
  | "notLeader"
  | "transferring"
  /** Unapplied commands would exceed `maxUncommittedBytes`. */
  | "overloaded"
  /** A command exceeds `maxEntryBytes`. */
  | "tooLarge"
  /** Another change is not committed, or the leader has not committed in its own term. */
  | "configPending"
  /** The change is invalid for the current configuration; see `detail`. */
  | "configIllegal"
  /** `expectedConfigIndex` does not match. */
  | "configChanged"
  | "halted";

/** The roles of §5.1, plus `preCandidate`, which runs PreVote without incrementing its term. */
export type Role = "follower" | "preCandidate" | "candidate" | "leader";

/** An action that the driver must perform, in order. */
export type RaftEffect =
  /**
   * Send with best-effort delivery. Appends to one member may be merged or dropped, but should not
   * be reordered.
   */
  | { readonly type: "send"; readonly message: Message }
  /**
   * Write atomically, in this order: truncate the log from `truncateFrom`, append `entries`, set
   * `hardState`, and record `snapshot`, which replaces the log if `resetLog` is set. An empty write
   * is a barrier for earlier ones. `sync: false` means that only the commit hint changed and
   * durability is not required. Always respond with `persisted`.
   */
  | {
    readonly type: "persist";
    readonly token: number;
    readonly truncateFrom?: Index;
    readonly entries: readonly Entry[];
    readonly hardState?: HardState;
    readonly snapshot?: SnapshotMeta;
    readonly resetLog?: boolean;
    readonly sync: boolean;
  }
  /**
   * Apply these contiguous, committed and locally durable entries in order. They include `config`
   * and `noop` entries. Respond with `applied`.
   */
  | { readonly type: "apply"; readonly entries: readonly Entry[] }
  /** Restore the state machine from this snapshot atomically. Respond with `restored`. */
  | { readonly type: "restore"; readonly meta: SnapshotMeta }
  /**
   * Send the latest snapshot at or after `atLeast` on a dedicated stream. Respond with
   * `snapshotSent`.
   */
  | {
    readonly type: "sendSnapshot";
    readonly to: NodeId;
    readonly term: Term;
    readonly atLeast: Index;
  }
  /** The log up to and including `through` is no longer needed on disk. */
  | { readonly type: "compact"; readonly through: Index }
  /**
   * The commands were appended from `firstIndex` in `term`. The proposal succeeds only once those
   * indexes are applied with that term.
   */
  | {
    readonly type: "proposed";
    readonly proposal: number;
    readonly firstIndex: Index;
    readonly term: Term;
  }
  /** A proposal was not appended. */
  | {
    readonly type: "rejected";
    readonly proposal: number;
    readonly reason: RejectReason;
    readonly detail: string;
    readonly leader: NodeId | undefined;
  }
  /** Serve the read once `index` is applied. */
  | { readonly type: "readReady"; readonly read: number; readonly index: Index }
  /** The read may be retried: leadership changed, or too many reads are pending. */
  | {
    readonly type: "readFailed";
    readonly read: number;
    readonly reason: "noLeader" | "lostLeadership" | "overloaded";
  }
  /** Role, term or known leader changed. */
  | {
    readonly type: "role";
    readonly role: Role;
    readonly term: Term;
    readonly leader: NodeId | undefined;
  }
  /** A configuration took effect (on append), was committed, or was rolled back. */
  | {
    readonly type: "config";
    readonly config: ClusterConfig;
    readonly index: Index;
    readonly committed: boolean;
  }
  /** A leadership transfer ended. `ok` means that another node is the leader. */
  | {
    readonly type: "transferEnded";
    readonly ok: boolean;
    readonly reason: "" | "timeout" | "notLeader" | "noTarget" | "replaced" | "steppedDown";
  }
  /** A peer's message was rejected without changing state. */
  | { readonly type: "refused"; readonly reason: string; readonly detail: string }
  /** A log conflict at or below the commit index. Stop the node and alert an operator. */
  | { readonly type: "halt"; readonly detail: string };

/** The state recovered from storage at startup. */
export interface Recovered {
  /** Term, vote and commit index. */
  readonly hardState: HardState;
  /** The latest snapshot that the log continues from. */
  readonly snapshot: SnapshotMeta | undefined;
  /** Contiguous entries, starting no later than the index after the snapshot. */
  readonly entries: readonly Entry[];
}

/** The interface between a core and its driver. */
export interface RaftCoreContract {
  /**
   * The monotonic time, in milliseconds, at which to step with `timeout`, or `Infinity`. Any step
   * may change it.
   */
  readonly deadline: number;
  /** Processes one input. `now` must be monotonic. */
  step(input: RaftInput, now: number): readonly RaftEffect[];
}
