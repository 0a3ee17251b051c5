/**
 * The endpoint through which BullMQ's backends reach their member's service.
 *
 * @module
 */
import type { Endpoint } from "../../../coordination/engine.ts";
import type { ComponentKey } from "../../../coordination/components.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { BULLMQ_SERVICE, type BullmqRequest, type BullmqService } from "./method.ts";

/** The methods of {@link BULLMQ_CALLS}. They reject as a call to a store does. */
export type BullmqCalls = Record<
  "send" | "relay",
  (partition: number, request: BullmqRequest) => Promise<string>
>;

export const BULLMQ_CALLS: Endpoint<BullmqCalls> = {
  name: "bullmq",
  create: (context: StoreContext) => ({
    send: async (partition, request) => await serviceOf(context).send(partition, request, false),
    relay: async (partition, request) => await serviceOf(context).send(partition, request, true),
  }),
  // A process has one batch in flight for each tag, and one wait for each listener.
  methods: { send: "essential", relay: "request" },
};

type Factory = (context: StoreContext) => BullmqService;

/** The member supplies it, so that the adapter's bundle omits the service. */
export const FACTORY: ComponentKey<Factory> = { name: "bullmq factory" };

/** Returns the member's service, created on first use. */
export function serviceOf(context: StoreContext): BullmqService {
  const { components } = context;
  return components.get(BULLMQ_SERVICE, () => components.find(FACTORY)!(context));
}
