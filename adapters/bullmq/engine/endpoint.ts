/**
 * What every member runs of BullMQ. It loads the rest when it first leads its jobs, or passes on a request.
 *
 * @module
 */
import type { Endpoint } from "../../../coordination/engine.ts";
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
    send: async (partition, request) => await (await load(context)).send(partition, request, false),
    relay: async (partition, request) => await (await load(context)).send(partition, request, true),
  }),
  // A process has one batch in flight for each tag, and one wait for each listener.
  methods: { send: "essential", relay: "request" },
};

/** Members that share a process need not wait for the import, which virtual time would not do. */
let create: ((context: StoreContext) => BullmqService) | undefined;

/** Spares the members of this thread the import. */
export function provideService(factory: NonNullable<typeof create>): void {
  create = factory;
}

/** Imports the service for the members of this thread. `undefined`: they have it already. */
export function preloadService(): Promise<void> | undefined {
  if (create !== undefined) return undefined;
  return import("./service.ts").then(({ createService }) => provideService(createService));
}

/** Lets a member lead BullMQ's jobs, even if its program does not use them. */
export function serveBullmq(context: StoreContext): void {
  const { data, rpc, services, logger } = context;
  rpc.respond(WAIT, async ([partition, wait]) => await (await load(context)).wait(partition, wait));
  data.procedureLoaders.set(BULLMQ_NAMESPACE, (partition, isCalled) => {
    const service = services.find(BULLMQ_SERVICE);
    if (service !== undefined) return service.update(partition, isCalled);
    if (!isCalled && !data.replica(partition)?.entries.tableOf(BULLMQ)) return;
    load(context).then((service) => service.update(partition, isCalled))
      .catch((error) => logger.error("BullMQ's queues could not be loaded", { error }));
  });
}

async function load(context: StoreContext): Promise<BullmqService> {
  if (create === undefined) await preloadService();
  return context.services.get(BULLMQ_SERVICE, () => create!(context));
}
