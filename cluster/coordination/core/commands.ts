/**
 * Commands that change the cluster state. They carry the controller's decisions, so members of
 * different releases reach the same state.
 *
 * @module
 */
import type { RequestOrder } from "../../../kit/pure/request_order.ts";
import type {
  Annotations,
  MemberId,
  Move,
  PolicyKind,
  PolicyVersions,
  Profile,
  Quarantine,
  QueuePolicy,
  StoreRecord,
} from "./state.ts";

/**
 * The leader for a leaderless partition. Ignored if it has one by then, or the member is
 * ineligible.
 */
export type Lead = readonly [partition: number, member: MemberId];

/** A command that no version or epoch guards, so that a late copy could undo a later one. */
export interface Ordered {
  /** That of the client that asked for it, or else of the member's process. Ignored below level 8. */
  readonly order?: RequestOrder | undefined;
}

/** Bootstraps or re-bootstraps a cluster. */
export interface BootstrapCommand {
  readonly type: "bootstrap";
  readonly cluster: string;
  readonly baseVersion: number;
  readonly partitions: number;
  readonly hash: string;
}

/** Adds a member, or a new incarnation of one that is down. */
export interface Join {
  readonly type: "join";
  readonly member: MemberId;
  readonly profile: Profile & Annotations;
}

/** Opens a session, for a new process or after the previous session expired. */
export interface Open {
  readonly type: "open";
  readonly member: MemberId;
  readonly processId: string;
  readonly profile: Profile & Annotations;
  readonly atMs: number;
  readonly quarantine?: Quarantine;
}

/** Ends a session and frees its leaderships. */
export interface End {
  readonly type: "end";
  readonly member: MemberId;
  readonly session: number;
  readonly atMs: number;
  readonly leads: readonly Lead[];
}

/** A member gives up leaderships. */
export interface Release {
  readonly type: "release";
  readonly member: MemberId;
  readonly epochs: readonly (readonly [partition: number, epoch: number])[];
}

/** A new assignment for a partition. Omitted fields are unchanged. */
export interface PartitionChange {
  readonly partition: number;
  /** The `version` of the record that this was decided on. */
  readonly expectedVersion: number;
  readonly inSync?: readonly MemberId[];
  readonly lagging?: readonly MemberId[];
  /** The next leader; `null` cancels a handoff. */
  readonly nextLeader?: MemberId | null;
  /** Becomes the leader if there is none. */
  readonly lead?: MemberId;
  /** Continues without a replica that is known to be complete. */
  readonly lost?: true;
  /** Recovery compared the surviving replicas: the one in `inSync` is the newest. */
  readonly recovered?: true;
  /** No replica survived: the partition's stores restart empty. */
  readonly empty?: true;
  /** Demotes an unreachable replica, provided that enough others stay in sync. */
  readonly unreachable?: true;
  /** A live member lost its replica, so nothing waits for it. */
  readonly replicaLost?: true;
  /** Replaces all replicas by one on this member, which loads it from the database. */
  readonly load?: MemberId;
}

/** Changes partition assignments. */
export interface Assign {
  readonly type: "assign";
  readonly changes: readonly PartitionChange[];
  /** Replica moves that start. */
  readonly moves?: readonly Move[];
  /** The rebalance is complete. */
  readonly endsRebalance?: true;
  /** One lease has passed since the re-bootstrap. */
  readonly allowsLeaders?: true;
  /** Members that hold their share by now. */
  readonly placed?: readonly MemberId[];
  /** A leader chosen by an operator. */
  readonly pin?: Lead;
  readonly atMs: number;
}

/** Marks a member's replicas as in sync. */
export interface MarkInSync {
  readonly type: "markInSync";
  readonly member: MemberId;
  /**
   * `how` is `begun` if the replica started empty for lack of a source, which is ignored if one exists
   * by now. A number is the partition's `addingVersion` when the copy began.
   */
  readonly replicas:
    readonly (readonly [partition: number, addedVersion: number, how?: "begun" | number])[];
  /** For stores, the leader reports: the `version` of the record that it saw. */
  readonly expectedVersion?: number;
}

/** The leader of a partition is about to write the first entry of a store. */
export interface BeginStore {
  readonly type: "store";
  readonly partition: number;
  readonly epoch: number;
}

/** Updates a member's profile, for example to drain it. */
export interface Update extends Ordered {
  readonly type: "update";
  readonly name: string;
  /** Every release copies these fields to the member's record, also those that it does not know. */
  readonly profile: Partial<Profile> & Annotations & { readonly isGone?: true };
}

/** Starts the handoff of a member's replicas, or only of its leaderships. */
export interface Leave extends Ordered {
  readonly type: "leave";
  readonly member: MemberId;
  readonly returns: boolean;
  /** See `MemberRecord.keepsVote`. */
  readonly keepsVote?: boolean;
}

/** Removes a member whose session has ended. With `removed`, it also gives up displaced replicas. */
export interface Evict extends Ordered {
  readonly type: "evict";
  readonly member: MemberId;
  readonly reason: "left" | "evicted" | "removed";
  /** See `Departed.uncompared`. */
  readonly uncompared?: true;
  readonly atMs: number;
}

/** Pauses rebalancing. Repairs continue. */
export interface Pause extends Ordered {
  readonly type: "pause";
  readonly forMs: number;
  readonly atMs: number;
}

/** Writes a setting; `null` deletes it. */
export interface SetSetting extends Ordered {
  readonly type: "set";
  readonly name: string;
  readonly text: string | null;
  /** The expected `version` of the record, or 0 for none. If absent, the write is unconditional. */
  readonly expectedVersion?: number;
  /** The writing process and its sequence number, for deduplication. */
  readonly id?: readonly [writer: string, sequence: number];
}

/** Raises the protocol level, if all members still support it. */
export interface Upgrade {
  readonly type: "upgrade";
  readonly level: number;
}

/** The batch form of {@link BeginStore}. */
export interface BeginStores {
  readonly type: "storeMany";
  readonly epochs: readonly (readonly [partition: number, epoch: number])[];
}

/** A command that may carry the declaration of a process which restores its policies. */
export interface Declared {
  /** 0 for a new declaration; otherwise the version of the one that it restores. Ignored below level 8. */
  readonly declaredVersion?: number | undefined;
}

/** One step of reclaiming policies. */
export interface ReclaimPolicies {
  readonly type: "reclaimPolicies";
  readonly kind: PolicyKind;
  readonly names: readonly string[];
  /** `force` also marks the policies that only an operator may drop. `keep` removes marks. */
  readonly step: "mark" | "force" | "keep" | "drop";
  /** With `drop`: all leaders had this version of this cluster's state when they found no data. */
  readonly surveyedVersion?: number;
  readonly cluster?: string;
}

/** Sets a store's policy, or removes it if it has neither `evict` nor `maxBytes`. */
export interface ConfigureStore extends Omit<StoreRecord, keyof PolicyVersions>, Declared, Ordered {
  readonly type: "configureStore";
  /** Only `persist` changes. */
  readonly keepsLimits?: true;
  /** The store has entries, so it stays persisted when it becomes a cache. */
  readonly hasEntries?: true;
}

/** Changes a queue's record. An absent field stays as it is. */
export interface ConfigureQueue extends Declared, Ordered {
  readonly type: "configureQueue";
  readonly name: string;
  readonly policy?: QueuePolicy;
  readonly paused?: boolean;
}

/** Switches persistence in the database on, if all members support it. */
export interface BeginPersistence {
  readonly type: "persist";
}

/** These leaders have written a complete copy to the database, or loaded one. */
export interface MarkPersisted {
  readonly type: "persisted";
  readonly epochs: BeginStores["epochs"];
}

/** Starts or changes a member's quarantine; without `quarantine`, ends it. */
export interface SetQuarantine {
  readonly type: "quarantine";
  readonly member: MemberId;
  readonly session: number;
  readonly quarantine?: Quarantine;
}

/** Sets a zone's entry in `State.zoneLimits`, or removes it if `limit` is absent. */
export interface LimitZone {
  readonly type: "limitZone";
  readonly zone: string;
  readonly limit?: number;
}

/** Makes all later versions, and so epochs and fencing tokens, exceed a number. */
export interface Advance {
  readonly type: "advance";
  readonly past: number;
}

/** Moves a restore to its next phase. */
export interface SetRestore {
  readonly type: "restore";
  readonly id: string;
  /** `load`: the cluster is empty, so all data from now on is the backup's. */
  readonly phase: "begin" | "load" | "end";
  /** With `begin`: the unfinished restore that this one takes over. */
  readonly replaces?: string;
}

/** Ends a session's revocations up to a version: it no longer reads those replicas. */
export interface Revoked {
  readonly type: "revoked";
  readonly session: number;
  readonly through: number;
}

/** Commands that members send for individual partitions. Their only failure is `outdated`. */
export type BatchedCommand = MarkInSync | Release | BeginStore | BeginStores;

/** Independent commands that share one log entry and version. */
export interface Batch {
  readonly type: "batch";
  readonly commands: readonly BatchedCommand[];
}

/** All commands. */
export type Command =
  | BootstrapCommand
  | Join
  | Open
  | End
  | Release
  | Assign
  | MarkInSync
  | Update
  | Leave
  | Evict
  | Pause
  | SetSetting
  | BeginStore
  | Upgrade
  | Advance
  | SetRestore
  | Revoked
  | Batch
  | BeginStores
  | SetQuarantine
  | LimitZone
  | BeginPersistence
  | MarkPersisted
  | ReclaimPolicies
  | ConfigureQueue
  | ConfigureStore;

/** The result of applying a command. */
export type Outcome =
  /** `number`: that of the session that `open` opened or found, else the new version. */
  | {
    readonly done: true;
    readonly number: number;
    /** For a batch: which of its commands applied. */
    readonly applied?: readonly boolean[];
  }
  | {
    readonly done: false;
    readonly reason: "nameTaken" | "gone" | "alive" | "outdated" | "tooLarge";
  };

// Why a command changed nothing.
export const outdated: Outcome = Object.freeze({ done: false, reason: "outdated" });
export const gone: Outcome = Object.freeze({ done: false, reason: "gone" });
export const alive: Outcome = Object.freeze({ done: false, reason: "alive" });
export const tooLarge: Outcome = Object.freeze({ done: false, reason: "tooLarge" });
export const nameTaken: Outcome = Object.freeze({ done: false, reason: "nameTaken" });
