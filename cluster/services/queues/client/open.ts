import type { ServiceClient } from "../../../member/client_service.ts";
import { withFallback } from "../../../member/compat/fallback.ts";
import { settingsOf } from "../api/handle.ts";
import type { TaskHandler } from "../api/types.ts";
import { policyOf } from "../caller/arguments.ts";
import { QUEUES } from "../caller/endpoint.ts";
import { queueClientOf } from "../caller/queue_calls.ts";
import type { QueueOptions } from "../caller/types.ts";
import { queueCalls } from "../compat/client_calls.ts";
import type { QueueClientRequest } from "../protocol.ts";
import { ClientQueues } from "./queues.ts";
import type { ClientQueue } from "./types.ts";
import { ClientWorkers } from "./workers.ts";

/** The client's half of queues. */
export function openQueues(
  client: ServiceClient<QueueClientRequest>,
): { queue<T, R>(name: string, options?: QueueOptions): ClientQueue<T, R> } {
  const { leases, environment, policies, order, host } = client;
  const workers = new ClientWorkers(leases, environment, policies, order.id);
  const queues = new ClientQueues(client);
  client.provide(QUEUES, queues);
  client.drains.add(() => workers.stop());
  return {
    queue<T, R>(name: string, options?: QueueOptions) {
      const handle = queueClientOf<T, R>(name, host);
      const policy = policyOf(options);
      if (policy !== undefined) policies.declare(name, policy);
      return Object.freeze<ClientQueue<T, R>>({
        ...withFallback(client, handle, () => ({ ...handle, ...queueCalls(client, queues, name) })),
        work: (handler, options = {}) =>
          workers.start(settingsOf(name, handler as TaskHandler<unknown>, options)),
      });
    },
  };
}
