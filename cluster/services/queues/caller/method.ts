/**
 * The requests of queues' workers, and the service that responds to them in a member.
 *
 * @module
 */
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { Backlog, TaskCounts } from "../core/commands.ts";
import type { ComponentKey } from "../../../coordination/components.ts";
import type { HostingService } from "../../../member/procedures/procedure_host.ts";
import type { NamedCounters } from "../../../../kit/pure/named_counters.ts";
import type { QueueCounters } from "./counters.ts";

/** The key of the member's {@link QueueLeader}. */
export const QUEUE_SERVICE: ComponentKey<QueueLeader> = { name: "queues" };
/** The key of the member's counters, for readers that must not load `counters.ts`. */
export const COUNTERS_SERVICE: ComponentKey<NamedCounters<QueueCounters>> = {
  name: "queue counters",
};

/**
 * A worker's long poll at one member. It asks which of that member's partitions have got ready
 * tasks since the response with this `version`.
 */
export interface Watch {
  readonly queue: string;
  /**
   * The session of the receiving member. A version is valid only with it, since the member's next
   * process counts from 0 again.
   */
  readonly session: number;
  readonly version: number;
  /** Further queues to watch. */
  readonly others?: readonly (readonly [queue: string, version: number])[] | undefined;
}

/**
 * One {@link Watch} names at most this many queues, since all are sent again when one has tasks.
 */
export const MAX_BATCHED_WATCHES = 128;

/** The response to a {@link Watch}. */
export interface Ready {
  readonly version: number;
  readonly partitions: readonly (readonly [partition: number, backlog: Backlog])[];
  /** The request's `others` that have ready tasks, by their position. It is absent if the request had no such field. */
  readonly others?: readonly (readonly [position: number, partitions: Ready["partitions"]])[];
}

/**
 * A worker sends this to each member that leads partitions. The response waits for a ready task, at
 * most for one lease period. `null` tells the worker to retry later.
 */
export const WATCH: Method<Watch, Ready | null> = jsonMethod("queue.watch", "control");

/** The tasks of one queue in the partitions that a member leads. */
export interface LedQueue extends TaskCounts {
  readonly name: string;
  /** The size of the tasks' names and data, without their replicas. */
  readonly bytes: number;
  /** The wall time since which the oldest task could be claimed. */
  readonly readySinceMs: number | undefined;
}

/** The part of a member that serves the queues of the partitions that it leads. */
export interface QueueLeader extends HostingService {
  readonly queues: readonly LedQueue[];
  /** The time and stack trace, without messages, of a queue's latest failed task in the partitions that this member leads. */
  lastFailureOf(queue: string): { readonly atMs: number; readonly trace: string } | undefined;
  watch(request: Watch): Promise<Ready | null>;
}
