/**
 * The response of `GET /status`, which the dashboard and the CLI display.
 *
 * @module
 */
import type { Inventory } from "./core/inventory.ts";

/** A cluster's health, with reasons. */
export interface Health {
  readonly status: "healthy" | "degraded" | "critical";
  /** Whether the reporting member can take requests. */
  readonly ready: boolean;
  readonly reasons: readonly string[];
  /** How many members can fail now without stopping the cluster or losing data. Absent for a `Node`, and from 0.9.0. */
  readonly failureTolerance?: number | undefined;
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

/** A member's report about itself. */
export interface SelfReport {
  /** The library's version. */
  readonly release: string;
  /** Such as `Bun 1.5.0`. */
  readonly runtime: string;
  /** The version of its view. A `Node` has none. */
  readonly version?: number | undefined;
  /** Equal on members that see the same. */
  readonly viewHash: string;
  readonly health: Health;
  readonly votes?: boolean | undefined;
  readonly hearsMajority?: boolean | undefined;
  /** Its `encryption` option, if it has a secret. */
  readonly encryption?: string | undefined;
  /** Its open connections that are not encrypted, if it has a secret. */
  readonly unencryptedConnections?: number | undefined;
  /** The position of its stored state, compared lexicographically. */
  readonly position?: readonly number[] | undefined;
}

/** How the view of a member differs from the majority's. */
export interface Difference {
  /** A lower bound on the duration. */
  readonly forMs: number;
  readonly lines: readonly string[];
}

/** The result of polling a member. */
export interface Contact {
  /** Whether it answered just now; `undefined`: it was not asked. */
  readonly answers?: boolean | undefined;
  /** How long ago it was last heard of, if that is known. */
  readonly lastContactMs?: number | undefined;
  readonly says?: SelfReport | undefined;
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
  /** How many in-sync replicas it has, including those that it leads. */
  readonly holds: number;
  /** Of a `Node`: its part of all keys, from 0 to 1, estimated from a sample. */
  readonly share?: number | undefined;
}

/** One partition. */
export interface PartitionStatus {
  readonly id: number;
  readonly leader?: string | undefined;
  readonly token?: number | undefined;
  /** The in-sync replicas, leader first. */
  readonly replicas: readonly string[];
  /** The new and lagging replicas. */
  readonly behind: readonly string[];
}

/** A replica move. */
export interface MoveStatus {
  readonly partition: number;
  /** The source; `undefined` if a replica is added. */
  readonly from?: string | undefined;
  readonly to: string;
  /** Bytes transferred, if the library transfers the data. */
  readonly bytes?: number | undefined;
  /** From 0 to 1, if the total is known. */
  readonly progress?: number | undefined;
}

/** An extra replica that an established member keeps while the partition's other members are on probation. */
export interface HeldReplica {
  readonly partition: number;
  readonly member: string;
}

/** What `GET /plan` answers. */
export interface Planned {
  readonly moves: readonly MoveStatus[];
  /** Replicas of drained members that are dropped because every other member has one. */
  readonly dropped: readonly { readonly partition: number; readonly from: string }[];
  /** The replicas that are held now, and that the change would not release. Absent if there are none. */
  readonly held?: readonly HeldReplica[] | undefined;
}

/** A journal entry. */
export interface EventStatus {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  /** As in `addEventListener`. */
  readonly type: string;
  readonly text: string;
}

/** A cluster, as the member that was asked has found it. */
export interface Status {
  /** Increases when a field is removed or changes its meaning. */
  readonly format: 1;
  readonly kind: "cluster" | "node";
  readonly clusterName: string;
  /** The member that was asked. */
  readonly self: string;
  /** Milliseconds since 1970. */
  readonly atMs: number;
  /** `raft`, `etcd`, `gossip`, …; of a `Node` its protocol. */
  readonly coordination: string;
  /** The controller's name. */
  readonly controller?: string | undefined;
  /** The key hash function. */
  readonly hash?: string | undefined;
  /** The target replica count: `replicas`, capped by the members that can host one. */
  readonly wantedReplicas: number;
  /** The queried member's health; also `degraded` if a peer is unreachable or has a divergent view. */
  readonly health: Health;
  readonly members: readonly MemberStatus[];
  /** The members that were evicted, and not replaced or removed, unless `members` lists them. Absent if there are none. */
  readonly evicted?: readonly string[] | undefined;
  readonly partitions: readonly PartitionStatus[];
  /** The moves in progress. */
  readonly moves: readonly MoveStatus[];
  /** The progress of the running rebalance, in replicas. */
  readonly rebalance?: { readonly done: number; readonly total: number } | undefined;
  /** The remaining pause in rebalancing. Repairs continue. */
  readonly pausedForMs?: number | undefined;
  /** Absent if no replica is held. */
  readonly held?: readonly HeldReplica[] | undefined;
  /** The latest last. */
  readonly events: readonly EventStatus[];
  /** What the application keeps. Not for a `Node`, or with `gossip()`. */
  readonly inventory?: Inventory | undefined;
}

/** The size of the event journal. */
export const MAX_EVENTS = 200;
