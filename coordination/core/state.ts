/**
 * What all members of a cluster agree on: frozen plain data, which {@link reduce} alone changes.
 *
 * @module
 */

/** One life of a member: `name~life`. Who starts without its memory begins another life. */
export type MemberId = string;

/** What a member says of itself. */
export interface Profile {
  /** Where the other members reach it: `host:port`. */
  readonly addr: string;
  readonly zone?: string;
  /** Its share of partitions beside the others'; 0: it holds none. */
  readonly weight: number;
  readonly services: Readonly<Record<string, string>>;
  readonly metadata: Readonly<Record<string, string>>;
  /** Copies that it wants of each partition. The largest number of all members counts. */
  readonly replicas: number;
  readonly minReplicas: number;
  /** Whether a partition that it is given must be copied before it counts as a holder. */
  readonly copies: boolean;
  /** Whether what it holds is there again after a restart of the process. */
  readonly durable: boolean;
  /** Its lease, which may differ from that of the controller. */
  readonly leaseMs?: number;
  /** Where it keeps stores on a disk. `fails`: that takes no writes now, so it hands on what it leads and is given nothing. */
  readonly disk?: "works" | "fails";
}

/** The right to lead, and the only sign of life. */
export interface Session {
  /** Names it: of all sessions the latest has the largest. */
  readonly number: number;
  /** Drawn by the process that opened it. */
  readonly start: string;
}

/** A member. */
export interface MemberRecord extends Profile {
  readonly id: MemberId;
  readonly name: string;
  /** `undefined`: it is down. */
  readonly session?: Session;
  /** While it is down: when it was last known to live, in wall time of a controller. */
  readonly lastSeenMs?: number;
  /** While it is down: which process had the last session. */
  readonly lastStart?: string;
  /** How long it was silent before its session, if it was here before. */
  readonly offlineMs?: number;
  /** It never had a session, and nobody of its name was a member: the application does not see it yet. */
  readonly isNew?: true;
  /** It has started, and does not hold its share of the data yet. */
  readonly awaitsShare?: true;
  /** It is about to end, and is given nothing. `for-good`: it hands on all that it has; `returns`: what it leads. */
  readonly leaving?: "for-good" | "returns";
}

/** A leadership. */
export interface Leadership {
  readonly member: MemberId;
  /** The number of the session that it hangs on. */
  readonly session: number;
  /** Larger than that of every leadership of the partition before. */
  readonly token: number;
}

/** A copy of a partition, for good: one that was taken away and given again is another. */
export interface Replica {
  readonly member: MemberId;
  /** Number of the command that gave it. */
  readonly added: number;
}

/** Who has a partition. */
export interface PartitionRecord {
  /** Number of the last command that changed it. A change names the one that it is based on. */
  readonly number: number;
  /** Who has everything. Only they may lead. */
  readonly synced: readonly Replica[];
  /** Who is being given a copy, or has fallen behind. */
  readonly behind: readonly Replica[];
  readonly leader?: Leadership;
  /** Who is to lead once the present leader has given it up. */
  readonly next?: MemberId;
  /** Whether there is anything that a new holder has to copy. */
  readonly data?: true;
  /** Number of the command since which there are entries in a store. */
  readonly stored?: number;
  /** So many must have everything before a write to a store is confirmed. */
  readonly floor?: number;
  /** The table may be older than the copies: they decide who goes on. */
  readonly doubt?: true;
  /** Number of the last command for which the copies decided. */
  readonly chosen?: number;
  /** Number of the last command that went on without a whole copy. */
  readonly lost?: number;
}

/** A copy that goes somewhere. */
export interface Move {
  readonly partition: number;
  readonly from?: MemberId;
  readonly to: MemberId;
}

/** The last rebalancing, or the one under way. */
export interface RebalanceRecord {
  /** Number of the command that began it. */
  readonly number: number;
  readonly moves: readonly Move[];
  readonly startedMs: number;
  /** `undefined`: it is under way. */
  readonly durationMs?: number;
}

/** Somebody who was a member. */
export interface Departed {
  readonly name: string;
  readonly reason: "left" | "evicted" | "removed";
  /** When it was last known to live, in wall time of a controller. */
  readonly lastSeenMs: number;
}

/** A small value that every member has. */
export interface SettingRecord {
  readonly name: string;
  /** The value as text. */
  readonly text: string;
  /** Number of the command that set it. */
  readonly number: number;
}

/** All of it. */
export interface State {
  /** The cluster's id; another one after a cluster was founded anew. Empty before the first command. */
  readonly cluster: string;
  /** Added to the index of a command to make its number: so numbers grow from one founding to the next. */
  readonly base: number;
  /** Number of the last command that changed anything. */
  readonly version: number;
  readonly hash: string;
  /** Sorted by name. */
  readonly members: readonly MemberRecord[];
  /** The index is the partition. */
  readonly partitions: readonly PartitionRecord[];
  readonly rebalance?: RebalanceRecord;
  /** Founded from what was left of another cluster: leaders of that one may still believe in themselves, so nobody leads for a lease. */
  readonly anew?: true;
  /** Until then nothing moves but to repair; wall time of a controller. */
  readonly pausedUntilMs?: number;
  /** Leaders that people chose: balancing leaves them alone until a session opens, or a pause is ended. */
  readonly pinned?: readonly (readonly [partition: number, member: MemberId])[];
  /** The last change of a setting by each process, of bounded many: a repetition changes nothing. */
  readonly writers?: readonly (readonly [writer: string, sequence: number])[];
  /** The latest last, of bounded many. */
  readonly departed: readonly Departed[];
  /** Sorted by name. */
  readonly settings: readonly SettingRecord[];
}

/** Before the first command. */
export const NO_STATE: State = Object.freeze({
  cluster: "",
  base: 0,
  version: 0,
  hash: "",
  members: Object.freeze([]),
  partitions: Object.freeze([]),
  departed: Object.freeze([]),
  settings: Object.freeze([]),
});

/** The member of a name. */
export function memberNamed(state: State, name: string): MemberRecord | undefined {
  return state.members.find((member) => member.name === name);
}

/** One life of a member, unless it is over. */
export function memberOf(state: State, id: MemberId): MemberRecord | undefined {
  return state.members.find((member) => member.id === id);
}

/** Whether data lies on a member's disk that no living other one has: then it keeps its place, however long it is silent. */
export function hasOnlyDurableReplica(state: State, id: MemberId): boolean {
  const { durable = false, disk } = memberOf(state, id) ?? {};
  const isOther = ({ member }: Replica) =>
    member !== id && memberOf(state, member)?.session !== undefined;
  return disk !== undefined &&
    state.partitions.some(({ data, stored, synced }) =>
      (stored !== undefined || (durable && data === true)) &&
      synced.some(({ member }) => member === id) && !synced.some(isOther)
    );
}

/** Whether a member is leaving for good and holds no replica any more, so that its end costs nothing. */
export function hasHandedOff({ partitions }: State, { id, leaving }: MemberRecord): boolean {
  return leaving === "for-good" &&
    !partitions.some(({ synced }) => synced.some(({ member }) => member === id));
}

/** The latest departure of a name. It is kept when the member returns. */
export function departureOf(state: State, name: string): Departed | undefined {
  return state.departed.findLast((one) => one.name === name);
}

/** The name in `name~life`. */
export function nameOf(id: MemberId): string {
  return id.slice(0, id.lastIndexOf("~"));
}

/** The life in `name~life`. */
export function incarnationOf(id: MemberId): number {
  return Number(id.slice(id.lastIndexOf("~") + 1));
}

/** One life of a name. */
export function memberId(name: string, life: number): MemberId {
  return `${name}~${life}`;
}
