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

/** The member's {@link QueueLeader}. */
export const QUEUE_SERVICE: ComponentKey<QueueLeader> = { name: "queues" };
/** The member's `queueCountersOf`, for readers that must not load it. */
export const COUNTERS_SERVICE: ComponentKey<NamedCounters<QueueCounters>> = {
  name: "queue counters",
};

/** Asks which partitions have had tasks to claim since the response with this `version`. */
export interface Watch {
  readonly queue: string;
  /** Of the receiver. Its next process counts versions from 0 again. */
  readonly session: number;
  readonly version: number;
  /** Further queues to watch. Releases up to 0.4.0 ignore them. */
  readonly others?: readonly (readonly [queue: string, version: number])[] | undefined;
}

/** Limits the queues of one {@link Watch}, all of which are sent again when one has tasks. */
export const MAX_BATCHED_WATCHES = 128;

/** The response to a {@link Watch}. */
export interface Ready {
  readonly version: number;
  readonly partitions: readonly (readonly [partition: number, backlog: Backlog])[];
  /** Present only if the request's `others` were watched. Lists those with tasks, by their position. */
  readonly others?: readonly (readonly [position: number, partitions: Ready["partitions"]])[];
}

/** From a worker to a member that leads. The response waits for a task, at most for a lease. `null`: retry later. */
export const WATCH: Method<Watch, Ready | null> = jsonMethod("queue.watch", "control");

/** The tasks of one queue in the partitions that a member leads. */
export interface LedQueue extends TaskCounts {
  readonly name: string;
  /** Of names and data, without replicas. */
  readonly bytes: number;
  /** The wall time since which the oldest task could be claimed. */
  readonly readySinceMs: number | undefined;
}

/** The side of queues that leaders run. */
export interface QueueLeader extends HostingService {
  readonly queues: readonly LedQueue[];
  /** The time and stack trace, without messages, of a queue's latest failed task in the partitions that this member leads. */
  lastFailureOf(queue: string): { readonly atMs: number; readonly trace: string } | undefined;
  watch(request: Watch): Promise<Ready | null>;
}
