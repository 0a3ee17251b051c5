/**
 * What `GET /status` answers, and what page and commands show: plain data.
 *
 * @module
 */

/** How a cluster is, and why. */
export interface Health {
  readonly status: "healthy" | "degraded" | "critical";
  /** Whether the member that says so can take requests. */
  readonly ready: boolean;
  readonly reasons: readonly string[];
}

/** `waiting`: it answers, but the member that was asked knows of no working cluster with it. The last three are states of a `Node`. */
export type MemberState =
  | "up"
  | "down"
  | "leaving"
  | "draining"
  | "drained"
  | "waiting"
  | "viewer"
  | "participant"
  | "terminating";

/** What a member says of itself. */
export interface Says {
  /** Of this library. */
  readonly release: string;
  /** Such as `Bun 1.5.0`. */
  readonly runtime: string;
  /** Of its view. A `Node` has none. */
  readonly version?: number | undefined;
  /** Equal on members that see the same. */
  readonly viewHash: string;
  readonly health: Health;
  readonly votes?: boolean | undefined;
  readonly hearsMajority?: boolean | undefined;
  /** How new the state is that it keeps: the first number that differs decides. */
  readonly position?: readonly number[] | undefined;
}

/** How the view of a member differs from that of most. */
export interface Difference {
  /** For at least so long. */
  readonly forMs: number;
  readonly lines: readonly string[];
}

/** What asking a member has shown. */
export interface Contact {
  /** Whether it answered just now; `undefined`: it was not asked. */
  readonly answers?: boolean | undefined;
  /** How long ago it was last heard of, if that is known. */
  readonly lastContactMs?: number | undefined;
  readonly says?: Says | undefined;
  readonly differs?: Difference | undefined;
}

/** One member. */
export interface MemberStatus extends Contact {
  readonly name: string;
  readonly addr: string;
  readonly state: MemberState;
  readonly zone?: string | undefined;
  readonly weight?: number | undefined;
  /** Its `metadata.version`. */
  readonly appVersion?: string | undefined;
  /** How many partitions it leads. */
  readonly leads: number;
  /** Of how many it has a whole copy, those included. */
  readonly holds: number;
  /** Of a `Node`: its part of all keys, from 0 to 1, estimated from a sample. */
  readonly share?: number | undefined;
}

/** One partition. */
export interface PartitionStatus {
  readonly id: number;
  readonly leader?: string | undefined;
  readonly token?: number | undefined;
  /** Who has a whole copy, the leader first. */
  readonly replicas: readonly string[];
  /** Who is being given one, or has fallen behind. */
  readonly behind: readonly string[];
}

/** A copy that goes somewhere. */
export interface MoveStatus {
  readonly partition: number;
  /** Who gives its copy up; `undefined`: one copy more. */
  readonly from?: string | undefined;
  readonly to: string;
  /** Carried so far, where the library carries the data. */
  readonly bytes?: number | undefined;
  /** From 0 to 1, where the whole is known. */
  readonly progress?: number | undefined;
}

/** What `GET /plan` answers. */
export interface Planned {
  readonly moves: readonly MoveStatus[];
  /** Copies of drained members that go nowhere, as all others have one already. */
  readonly dropped: readonly { readonly partition: number; readonly from: string }[];
}

/** Something that happened. */
export interface EventStatus {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  /** As in `addEventListener`. */
  readonly type: string;
  readonly text: string;
}

/** A cluster, as the member that was asked has found it. */
export interface Status {
  /** Grows when a field goes, or changes its meaning. */
  readonly format: 1;
  readonly kind: "cluster" | "node";
  readonly clusterName: string;
  /** The member that was asked. */
  readonly self: string;
  /** Milliseconds since 1970. */
  readonly atMs: number;
  /** `raft`, `etcd`, `gossip`, …; of a `Node` its protocol. */
  readonly coordination: string;
  /** Who decides. */
  readonly controller?: string | undefined;
  /** How a key finds its partition. */
  readonly hash?: string | undefined;
  /** Copies that a partition should have: `replicas`, or as many as there are members that hold any. */
  readonly wantedReplicas: number;
  /** That of the member that was asked; `degraded` also when another one does not answer, or sees something else. */
  readonly health: Health;
  readonly members: readonly MemberStatus[];
  readonly partitions: readonly PartitionStatus[];
  /** Those under way. */
  readonly moves: readonly MoveStatus[];
  /** The rebalancing under way, in copies. */
  readonly rebalance?: { readonly done: number; readonly total: number } | undefined;
  /** For so much longer nothing moves but to repair. */
  readonly pausedForMs?: number | undefined;
  /** The latest last. */
  readonly events: readonly EventStatus[];
}

/** So many events are kept. */
export const MAX_EVENTS = 200;
