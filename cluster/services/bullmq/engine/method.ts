/**
 * The requests of BullMQ's backends, and what serves them in a member.
 *
 * @module
 */
import type { ComponentKey } from "../../../coordination/components.ts";
import type { HostingService } from "../../../member/procedures/procedure_host.ts";
import type { BullmqQueueCounts } from "../../../../dashboard/core/bullmq_status.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { QueueEvent } from "../core/event_stream.ts";

/** Commands that a leader executes in order, and once however often they are sent. */
export interface Batch {
  readonly kind: "batch";
  /** The JSON of the commands. The response is that of `BullmqPartition.step`. */
  readonly text: string;
  readonly isRead: boolean;
  /** Names the sender, which sends no further batch to the partition before it has given this one up. */
  readonly sender: string;
  readonly sequence: number;
}

/** A long poll. The response is the JSON of a {@link Wakeup}. */
export interface Wait {
  readonly kind: "wait";
  readonly queue: string;
  readonly timeoutMs: number;
  /** An event's id, to wait for later events; or a time, to wait for a job that is ready or due before it. */
  readonly after: string | number;
}

/** The events, or when a job is due: 0 stands for now. `null`: the wait has ended without either. */
export type Wakeup = readonly QueueEvent[] | number | null;

export type BullmqRequest = Batch | Wait;

/** A member's side of BullMQ. */
export interface BullmqService extends HostingService {
  readonly queues: readonly BullmqQueueCounts[];
  /** Sends a request to a partition's leader. @param isRelayed Whether it comes from a client. */
  send(partition: number, request: BullmqRequest, isRelayed: boolean): Promise<string>;
  /** Serves a wait as the leader. `false`: this member is none. */
  wait(partition: number, wait: Wait): Promise<Wakeup | false>;
}

export const BULLMQ_SERVICE: ComponentKey<BullmqService> = { name: "bullmq" };

export const WAIT: Method<readonly [partition: number, wait: Wait], Wakeup | false> = jsonMethod(
  "bullmq.wait",
  "data",
);
