/**
 * The endpoint through which BullMQ's backends reach their member's service.
 *
 * @module
 */
import type { Endpoint } from "../../coordination/engine.ts";
import type { BullmqRequest } from "./engine/method.ts";

/** The methods of {@link BULLMQ_CALLS}. They reject as a call to a store does. */
export interface BullmqCalls {
  send(partition: number, request: BullmqRequest): Promise<string>;
}

export const BULLMQ_CALLS: Endpoint<BullmqCalls> = {
  name: "bullmq",
  // A process has one batch in flight for each tag, and one wait for each listener.
  methods: { send: "essential" },
};
