/**
 * What every member runs of BullMQ. It creates the service when it first leads its jobs, or passes on a request.
 *
 * @module
 */
import type { Endpoint } from "../../../coordination/engine.ts";
import type { ServiceKey } from "../../../coordination/services.ts";
import type { StoreContext } from "../../../store/client/member.ts";
import { BULLMQ, BULLMQ_NAMESPACE } from "../../../store/core/keys.ts";
import { BULLMQ_SERVICE, type BullmqRequest, type BullmqService, WAIT } from "./method.ts";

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
const FACTORY: ServiceKey<Factory> = { name: "bullmq factory" };

/** Lets a member lead BullMQ's jobs, even if its program does not use them. */
export function serveBullmq(context: StoreContext, create: Factory): void {
  const { data, rpc, services, tolerate } = context;
  services.get(FACTORY, () => create);
  rpc.respond(WAIT, async ([partition, wait]) => await serviceOf(context).wait(partition, wait));
  data.procedureLoaders.set(BULLMQ_NAMESPACE, (partition, isCalled) => {
    const service = services.find(BULLMQ_SERVICE);
    if (service !== undefined) return service.update(partition, isCalled);
    if (!isCalled && !data.replica(partition)?.entries.tableOf(BULLMQ)) return;
    // The caller may be within a step.
    Promise.resolve().then(() => serviceOf(context).update(partition, isCalled))
      .catch((error) => tolerate("loading BullMQ's jobs", error));
  });
}

function serviceOf(context: StoreContext): BullmqService {
  const { services } = context;
  return services.get(BULLMQ_SERVICE, () => services.find(FACTORY)!(context));
}
