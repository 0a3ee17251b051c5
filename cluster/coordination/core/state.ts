/**
 * The replicated cluster state: frozen plain data that only {@link reduce} changes. Each command
 * that applies creates a version. A renamed field needs an entry in `../codec.ts`.
 *
 * @module
 */

/** `name~incarnation`. A member that starts without its state is a new incarnation. */
export type MemberId = string;

/** An inclusive range of protocol versions. */
export type ProtocolRange = readonly [min: number, max: number];

/** What a member announces about itself. */
export interface Profile {
  /** Where the other members reach it: `host:port`. */
  readonly addr: string;
  readonly zone?: string;
  /** Its relative share of partitions; 0 for none. */
  readonly weight: number;
  readonly services: Readonly<Record<string, string>>;
  readonly metadata: Readonly<Record<string, string>>;
  /** The replication factor. The largest value of any member applies. */
  readonly replicas: number;
  readonly minReplicas: number;
  /** Whether it has application-managed data to transfer before a new replica is in sync. */
  readonly hasAppData: boolean;
  /** Whether its replicas survive a restart. */
  readonly durable: boolean;
  /** Its lease, which may differ from that of the controller. */
  readonly leaseMs?: number;
  /**
   * Set with persistence. While the disk `fails`, the member hands off its leaderships and gets no
   * new replicas.
   */
  readonly disk?: "works" | "fails";
  /** The protocol versions that it speaks. If absent, only version 1. */
  readonly protocols?: ProtocolRange;
  /** Whether it can persist data in the database. */
  readonly persists?: true;
  /** Whether its process has run for less than `probationMs`. Otherwise the member is established. */
  readonly onProbation?: boolean;
  /** The first incarnation that used its directory, if that was an earlier one. */
  readonly origin?: number;
}

/** A session makes a member live and eligible to lead. */
export interface Session {
  /** Unique and increasing across the cluster. */
  readonly number: number;
  /** Random id of the process that opened it. */
  readonly processId: string;
}

/** Why a member must hold no partitions for now. */
export type Quarantine =
  /** It cannot exchange messages with the members of these names. */
  | { readonly cause: "link"; readonly peers: readonly string[] }
  /** Its sessions keep expiring, so this one must first last for `forMs`. */
  | { readonly cause: "crashLoop"; readonly failures: number; readonly forMs: number };

/** Evictions that have left the cluster too small. See `health/shortfall.ts`. */
export interface Shortfall {
  /** Of the members' copies, the highest counts. */
  readonly revision: number;
  /** Their names; empty once the shortfall has ended. */
  readonly evicted: readonly string[];
  /** The number of members before the crash. */
  readonly members: number;
  /** The number of those that had a weight. */
  readonly holders: number;
}

/** The fields that the controller adds to a member's profile. A controller of 0.9.0 adds none. */
export interface Annotations {
  /** When a member of this name joined, in the controller's wall time. */
  readonly joinedMs?: number;
  readonly shortfall?: Shortfall;
}

/** A member. */
export interface MemberRecord extends Profile, Annotations {
  readonly id: MemberId;
  readonly name: string;
  /** `undefined`: it is down. */
  readonly session?: Session;
  /** While it is down: its last contact, in the controller's wall time. */
  readonly lastSeenMs?: number;
  /** While it is down: which process had the last session. */
  readonly lastProcessId?: string;
  /** While it is down: a re-bootstrap has proved its process gone, or `recover()` has given it up. */
  readonly isGone?: true;
  /** How long it was offline before this session, if it has returned. */
  readonly offlineMs?: number;
  /** No member of this name has had a session yet, so the application does not see it. */
  readonly isNew?: true;
  /** It has started, and does not hold its share of the data yet. */
  readonly awaitsShare?: true;
  /**
   * It is shutting down and gets no assignments. `permanently` hands off its replicas, `temporarily` only
   * its leaderships.
   */
  readonly leaving?: "permanently" | "temporarily";
  /** With `leaving`: it will return with its Raft log, so only a spare or its eviction takes its vote. */
  readonly keepsVote?: true;
  /** It is drained by the controller, and is not ready. */
  readonly quarantine?: Quarantine;
}

/** A leadership. */
export interface Leadership {
  readonly member: MemberId;
  /** The number of the session that holds it. */
  readonly session: number;
  /** The leader epoch: the version that made it leader. Applications see it as their fencing token. */
  readonly epoch: number;
}

/** A replica. One that is removed and assigned again is a different replica. */
export interface Replica {
  readonly member: MemberId;
  /** The version that assigned it. */
  readonly addedVersion: number;
}

/** An in-sync replica on a disk without which its member has started. */
export interface DisplacedReplica extends Replica {
  /** An incarnation whose directory has this origin takes the replica back. */
  readonly origin?: number;
}

/** A partition's assignment. */
export interface PartitionRecord {
  /** The last version that changed it. A change names the one that it is based on. */
  readonly version: number;
  /** In-sync replicas. Only they may lead. */
  readonly inSync: readonly Replica[];
  /** Replicas that are new or lagging. Applications see the last one as `adding`. */
  readonly lagging: readonly Replica[];
  /**
   * The version since which the last of `lagging` has been `adding`, in one session. Set if members
   * have application data, which only that replica may then copy.
   */
  readonly addingVersion?: number;
  /** Never empty. Until the partition has a leader again, it does not continue without one of them or of `inSync`. */
  readonly displaced?: readonly DisplacedReplica[];
  readonly leader?: Leadership;
  /** The successor in a pending leader handoff. */
  readonly nextLeader?: MemberId;
  /** Whether a new replica has data to transfer. */
  readonly hasData?: true;
  /** The version at which its stores began, or were last loaded. Data of another generation is dropped. */
  readonly storeGeneration?: number;
  /** Minimum in-sync replicas for committing a store write. */
  readonly minInSync?: number;
  /** In recovery: this record may be older than the replicas, which must be compared. */
  readonly recovering?: true;
  /** The last version that completed a recovery. */
  readonly recoveryVersion?: number;
  /** The last version that continued without a complete replica. */
  readonly lossVersion?: number;
  /** Set once it can be loaded from the database: its `storeGeneration` at that time, which loads do not change. */
  readonly persistedGeneration?: number;
  /** The database may have no copy yet, so a load that finds none has lost nothing. */
  readonly unwritten?: true;
  /** Its only replica is being loaded from the database. */
  readonly loading?: true;
}

/** A replica move. */
export interface Move {
  readonly partition: number;
  readonly from?: MemberId;
  readonly to: MemberId;
}

/** The current or latest rebalance. */
export interface RebalanceRecord {
  /** The version that began it. */
  readonly version: number;
  readonly moves: readonly Move[];
  readonly startedMs: number;
  /** `undefined` while in progress. */
  readonly durationMs?: number;
}

/** A former member. */
export interface Departed {
  readonly name: string;
  readonly reason: "left" | "evicted" | "removed";
  /** Its last contact, in the controller's wall time. */
  readonly lastSeenMs: number;
  /** The incarnation that departed. */
  readonly incarnation?: number;
  /** The remaining replicas had just been loaded, and may lack writes that it has. */
  readonly uncompared?: true;
}

/** An exclusive range of versions that a cluster has skipped. */
export type VersionGap = readonly [after: number, next: number];

/** A small value that every member has. */
export interface SettingRecord {
  readonly name: string;
  /** The encoded value. */
  readonly text: string;
  /** The version that set it. */
  readonly version: number;
}

/** What allows a policy to be reclaimed and restored. */
export interface PolicyVersions {
  /** The version that first committed it. It is absent if a process that cannot restore it may rely on it. */
  readonly declaredVersion?: number;
  /** It has been restored, and not declared since. */
  readonly isRestored?: true;
  /** It is about to be reclaimed: leaders that have this version accept no write of its name. */
  readonly markedVersion?: number;
}

/** The fields of the state that hold policies. */
export type PolicyKind = "stores" | "queues";
export type PolicyRecord = StoreRecord | QueueRecord;

/** A store's memory policy. */
export interface StoreRecord extends PolicyVersions {
  readonly name: string;
  /** Whether its entries may be evicted. */
  readonly evict: boolean;
  /** Its size limit per member. */
  readonly maxBytes?: number;
  /** Whether a database holds its entries. If absent, it does unless they may be evicted. */
  readonly persist?: boolean;
}

/** The options of a queue that differ from their defaults. */
export interface QueuePolicy {
  /** Active tasks of one key. */
  readonly concurrency?: number;
  /** The tasks of a key run by priority, not in order. */
  readonly ordered?: false;
  /** Claims of one key. */
  readonly rate?: { readonly limit: number; readonly windowMs: number };
  readonly keepResultMs?: number;
  readonly keepFailedMs?: number;
  /** Its size limit per member. */
  readonly maxBytes?: number;
}

/** A queue that has a policy or is paused. */
export interface QueueRecord extends PolicyVersions {
  readonly name: string;
  readonly policy: QueuePolicy;
  readonly paused?: true;
}

/**
 * In-sync replicas that were removed from a live member, which may still serve reads from them.
 * Their partitions commit nothing until it has confirmed, or its read lease has expired.
 */
export interface Revocation {
  readonly session: number;
  /** The version that removed them. */
  readonly version: number;
  readonly partitions: readonly number[];
}

/** A sender's latest command about one subject. `key` is a hash of both. */
export type OrderRecord = readonly [key: string, sequence: number, refusal?: string];

/** The cluster state. */
export interface State {
  /** The cluster id, which changes at a re-bootstrap. Empty before the first command. */
  readonly cluster: string;
  /** A command's version is this plus its log index, so versions increase across re-bootstraps and restores. */
  readonly baseVersion: number;
  /** Increases with each command that applies. */
  readonly version: number;
  readonly hash: string;
  /** Sorted by name. */
  readonly members: readonly MemberRecord[];
  /** The index is the partition. */
  readonly partitions: readonly PartitionRecord[];
  readonly rebalance?: RebalanceRecord;
  /** Just re-bootstrapped: earlier leases may still be valid, so no member leads for one lease. */
  readonly rebootstrapped?: true;
  /** Only repairs run until then, in the controller's wall time. */
  readonly pausedUntilMs?: number;
  /**
   * Leaders chosen by operators. Balancing keeps them until a session opens or a pause is ended.
   */
  readonly pinned?: readonly (readonly [partition: number, member: MemberId])[];
  /**
   * The zones that lack the memory for their share, each with the replicas that its members take
   * per unit of weight. The empty name stands for the members without a zone.
   */
  readonly zoneLimits?: readonly (readonly [zone: string, limit: number])[];
  /** Bounded deduplication table: each process's last write of a setting. */
  readonly deduplication?: readonly (readonly [writer: string, sequence: number])[];
  /** Bounded, oldest first. Every client declares policies, so those cannot displace the others. */
  readonly orders?: Readonly<Partial<Record<"policies" | "others", readonly OrderRecord[]>>>;
  /** Bounded, oldest first. */
  readonly departed: readonly Departed[];
  /** Sorted by name. */
  readonly settings: readonly SettingRecord[];
  /** An unfinished restore. `hasData`: all data of stores and objects is from its backup. */
  readonly restore?: { readonly id: string; readonly hasData?: true } | undefined;
  /** The id of the last restore that ended. */
  readonly lastRestore?: string;
  /** Oldest first; absent if there are none. Each lasts at most one lease. */
  readonly revocations?: readonly Revocation[];
  /** The protocol level; 1 if absent. */
  readonly level?: number;
  /** Stores with a policy other than the default. The array keeps its identity while unchanged. */
  readonly stores?: readonly StoreRecord[];
  readonly queues?: readonly QueueRecord[];
  /** Set once data is persisted in the database: the last version that changed which stores are. */
  readonly persistence?: number;
  /** Set when it shrinks below three members, so that they keep comparing their clocks. */
  readonly hadThreeMembers?: true;
  /** A policy has been reclaimed or dropped, so a name without a record may have had one. */
  readonly hasReclaimed?: true;
  /** The latest ranges that `advance` has skipped, oldest first. No command depends on them. */
  readonly gaps?: readonly VersionGap[];
}

/** Before the first command. */
export const NO_STATE: State = Object.freeze({
  cluster: "",
  baseVersion: 0,
  version: 0,
  hash: "",
  members: Object.freeze([]),
  partitions: Object.freeze([]),
  departed: Object.freeze([]),
  settings: Object.freeze([]),
});

/** Whether a database holds the entries of a store with this policy. */
export function isPersistedStore(policy: StoreRecord | undefined): boolean {
  return policy?.persist ?? !policy?.evict;
}

/** Finds the record of a store or queue. */
export function policyNamed<Kind extends PolicyKind>(
  state: State,
  kind: Kind,
  name: string,
): NonNullable<State[Kind]>[number] | undefined {
  return (state[kind] as readonly PolicyRecord[] | undefined)?.find((one) => one.name === name);
}

/** Finds a member by name. */
export function memberNamed(state: State, name: string): MemberRecord | undefined {
  return state.members.find((member) => member.name === name);
}

/** Finds a member by id. */
export function memberOf(state: State, id: MemberId): MemberRecord | undefined {
  return state.members.find((member) => member.id === id);
}

/** Finds the member that holds a session. */
export function memberWithSession(state: State, number: number): MemberRecord | undefined {
  return state.members.find(({ session }) => session?.number === number);
}

/** Whether a session has ended for certain. One that is newer than the state has not. */
export function hasSessionEnded(state: State, number: number): boolean {
  return number <= state.version && memberWithSession(state, number) === undefined;
}

/**
 * Whether a member's disk has data that no other live member has. Such a member is never evicted
 * automatically.
 */
export function hasOnlyDurableReplica(state: State, id: MemberId): boolean {
  const { durable = false, disk } = memberOf(state, id) ?? {};
  const isOther = ({ member }: Replica) =>
    member !== id && memberOf(state, member)?.session !== undefined;
  return disk !== undefined &&
    state.partitions.some(({ hasData, storeGeneration, inSync }) =>
      (storeGeneration !== undefined || (durable && hasData === true)) &&
      inSync.some(({ member }) => member === id) && !inSync.some(isOther)
    );
}

/** Whether a member is leaving permanently and holds no replica any more, so that its end costs nothing. */
export function hasHandedOff({ partitions }: State, { id, leaving }: MemberRecord): boolean {
  return leaving === "permanently" &&
    !partitions.some(({ inSync }) => inSync.some(({ member }) => member === id));
}

/** Whether one of two members is quarantined because it cannot exchange messages with the other. */
export function isLinkBroken(a: MemberRecord | undefined, b: MemberRecord | undefined): boolean {
  const lists = ({ quarantine }: MemberRecord, { name }: MemberRecord) =>
    quarantine?.cause === "link" && quarantine.peers.includes(name);
  return a !== undefined && b !== undefined && (lists(a, b) || lists(b, a));
}

/** Whether a transfer can make progress: the receiver is live, its disk works, and so does its link to the leader. */
export function canReceive(
  receiver: MemberRecord | undefined,
  leader: MemberRecord | undefined,
): boolean {
  return receiver?.session !== undefined && receiver.disk !== "fails" &&
    !isLinkBroken(leader, receiver);
}

/** The latest departure of a name. It is kept when the member returns. */
export function departureOf(state: State, name: string): Departed | undefined {
  return state.departed.findLast((one) => one.name === name);
}

/** The name in `name~incarnation`. */
export function nameOf(id: MemberId): string {
  return id.slice(0, id.lastIndexOf("~"));
}

/** The incarnation in `name~incarnation`. */
export function incarnationOf(id: MemberId): number {
  return Number(id.slice(id.lastIndexOf("~") + 1));
}

/** Builds a member id. */
export function memberId(name: string, incarnation: number): MemberId {
  return `${name}~${incarnation}`;
}
