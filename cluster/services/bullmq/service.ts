import { selectBullmqQueues } from "../../../dashboard/core/inventory.ts";
import { ledEntries, memoryByQueue } from "../../member/monitoring/inventory/sizes.ts";
import { implement, type Service } from "../../member/service.ts";
import { BULLMQ, BULLMQ_NAMESPACE } from "../../store/core/keys.ts";
import { parseEntryKey, placementOf, withoutLock } from "./core/records.ts";
import { BULLMQ_CALLS } from "./endpoint.ts";
import { BULLMQ_SERVICE } from "./engine/method.ts";
import { serveBullmq, serviceOf } from "./engine/serve.ts";
import { bullmqMetrics } from "./metrics.ts";
import { clearBullmqQueue } from "./operator.ts";
import type { BullmqClientRequest } from "./protocol.ts";

/** The backend of BullMQ. */
export const bullmq: Service<BullmqClientRequest["type"]> = {
  endpoints: [implement(BULLMQ_CALLS, (context) => ({
    send: async (partition, request) => await serviceOf(context).send(partition, request, false),
  }))],
  servePeers: serveBullmq,
  serveClients: (context) => ({
    bullmq: ({ partition, request }: BullmqClientRequest) =>
      serviceOf(context).send(partition, request, true),
  }),
  storedFormats: [{
    namespaces: [BULLMQ_NAMESPACE],
    userData: "BullMQ's queues",
    placementKeyOf: (key) =>
      key.startsWith(BULLMQ) ? placementOf(parseEntryKey(key).queue) : undefined,
    portable: (key, text) => text.startsWith("active ") ? withoutLock(key, text) : text,
  }],
  inventory(context, { prefix }) {
    const queues = context.components.find(BULLMQ_SERVICE)?.queues ?? [];
    const bytes = memoryByQueue(
      ledEntries(context),
      (entries) => entries.managedBytesOf(BULLMQ_NAMESPACE),
    );
    return {
      bullmqQueues: selectBullmqQueues(
        queues.map((queue) => ({ ...queue, memoryBytes: bytes.get(queue.name) ?? 0 })),
        prefix,
      ),
      memory: { bullmqBytes: context.data.replicas.usage.bytesOf(BULLMQ_NAMESPACE) },
    };
  },
  metrics: bullmqMetrics,
  clear: { bullmq: clearBullmqQueue },
};
