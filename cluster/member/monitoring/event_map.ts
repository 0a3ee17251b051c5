/**
 * The events of a cluster and their details.
 *
 * @module
 */
import type { PartitionId } from "../../coordination/placement/mod.ts";
import type { ClusterHealth } from "./health.ts";
import type { Member, Partition } from "../../coordination/view.ts";

/** A replica that moves. Frozen. */
export interface PartitionMove {
  /** The replica's partition. */
  readonly partition: PartitionId;
  /** The source; `undefined` if a replica is added. */
  readonly from: Member | undefined;
  /** The target. */
  readonly to: Member;
}

/** A completed or planned rebalance. Frozen. */
export interface Rebalance {
  /** All replicas that move. */
  readonly moves: readonly PartitionMove[];
  /** From the first move to the last, in milliseconds. */
  readonly durationMs: number;
}

/** Part of every event's detail. */
export interface EventContext {
  /** When this member observed the change, in milliseconds since 1970 on its own clock. */
  readonly timestampMs: number;
  /** The number of members after the change, including those that are down. */
  readonly clusterSize: number;
}

/** The partitions of one member. Frozen. */
export interface MemberPartitions {
  /** The partitions that it led. */
  readonly led: readonly PartitionId[];
  /** The partitions of which it had an in-sync replica, including those that it led. */
  readonly held: readonly PartitionId[];
}

/** Part of the detail of `join`, `leave`, `down` and `up`. */
export interface MembershipChange extends EventContext {
  /** The member that changed. It can be this one. */
  readonly member: Member;
  /** What it had before it went down or began to leave. `undefined` for a new member, and if this process never saw that state. */
  readonly partitions: MemberPartitions | undefined;
}

/** Why partitions change. When several causes coincide, the latest is named. */
export interface ChangeCause {
  /**
   * - `bootstrap`: the first assignment of a new cluster.
   * - `join`: a member joined or came back.
   * - `leave`: a member called `leave()` or `close()`.
   * - `failure`: a member went down, lagged, was evicted, or its disk failed.
   * - `repair`: a lagging replica caught up, or a disk recovered.
   * - `config`: a weight or zone changed, also by `drain()`.
   * - `manual`: `rebalance()`, `transferLeadership()` or `remove()`.
   * - `unknown`: the cause precedes every state that this process saw.
   */
  readonly trigger:
    | "bootstrap"
    | "join"
    | "leave"
    | "failure"
    | "repair"
    | "config"
    | "manual"
    | "unknown";
  /** The name of the member that the trigger is about, if any. */
  readonly triggerMember: string | undefined;
}

/**
 * The events of a cluster: `cluster.addEventListener("join", ({ detail }) => …)`. Every member hears them, and a membership event precedes
 * its consequences. Listeners are not awaited; what they throw or reject with is logged.
 */
export interface ClusterEventMap {
  /** A member is new, or rejoined after `offlineMs` outside the cluster. `bootstrap`: it is the first member of a new cluster. */
  readonly join: MembershipChange & {
    readonly offlineMs: number | undefined;
    readonly bootstrap: boolean;
  };
  /** A member left, was evicted after `evictAfterMs`, or was removed. */
  readonly leave: MembershipChange & { readonly reason: "left" | "evicted" | "removed" };
  /** A member's session ended, which frees its leaderships and locks. `planned`: it had called `leave()` or `close()`. */
  readonly down: MembershipChange & { readonly planned: boolean };
  /** A member that was down is live again. */
  readonly up: MembershipChange & { readonly offlineMs: number };
  /** A partition has another leader or other replicas. */
  readonly partitionChange: EventContext & ChangeCause & {
    readonly before: Partition;
    readonly after: Partition;
  };
  /** All in-sync replicas are gone. The partition continues with the newest replica left, or empty. */
  readonly partitionLost: EventContext & { readonly partition: PartitionId };
  /** Replicas begin to move, or were moving when this member started. */
  readonly rebalanceStart: EventContext & ChangeCause & Pick<Rebalance, "moves">;
  /** The rebalance of the last `rebalanceStart` is over. */
  readonly rebalanceComplete: EventContext & ChangeCause & Rebalance;
  /** The status changed. `liveMembers` is a count and `downMembers` are names; without a majority only this member counts as live. */
  readonly healthChange: EventContext & ClusterHealth & {
    readonly liveMembers: number;
    readonly downMembers: readonly string[];
  };
}

/** Event listeners by event type, for the option `listeners`. */
export type ClusterListeners = {
  readonly [Type in keyof ClusterEventMap]?: (event: CustomEvent<ClusterEventMap[Type]>) => unknown;
};

const EVENTS: Readonly<Record<keyof ClusterEventMap, true>> = {
  join: true,
  leave: true,
  down: true,
  up: true,
  partitionChange: true,
  partitionLost: true,
  rebalanceStart: true,
  rebalanceComplete: true,
  healthChange: true,
};

export const EVENT_TYPES = /* @__PURE__ */ Object.keys(
  EVENTS,
) as readonly (keyof ClusterEventMap)[];

/** One event. */
export type ClusterEvent = {
  [Type in keyof ClusterEventMap]: { readonly type: Type; readonly detail: ClusterEventMap[Type] };
}[keyof ClusterEventMap];
