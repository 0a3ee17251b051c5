import { within } from "../../../../kit/scheduling/clock_waits.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import type { ServiceClient } from "../../../member/client_service.ts";
import { settingsOf, WORK, workerStarter } from "../api/handle.ts";
import type { TaskHandler } from "../api/types.ts";
import { QUEUES } from "../caller/endpoint.ts";
import { queueClientOf, queuePolicyHandleOf } from "../caller/queue_calls.ts";
import type { QueueOptions } from "../caller/types.ts";
import type { QueueClientRequest } from "../protocol.ts";
import { WORKERS } from "../worker/endpoint.ts";
import { Workers } from "../worker/workers.ts";
import { ClientQueues } from "./queues.ts";
import type { ClientQueue } from "./types.ts";
import { leaseLinks } from "./lease_links.ts";

/** A closing client waits this long for the reports that return its running tasks to their queues. */
const STOP_TIMEOUT_MS = 2_000;

/** The client's half of queues. */
export function openQueues(
  client: ServiceClient<QueueClientRequest>,
): { queue<T, R>(name: string, options?: QueueOptions): ClientQueue<T, R> } {
  const { environment, host } = client;
  const workers = new Workers(environment, leaseLinks(client));
  client.provide(QUEUES, new ClientQueues(client));
  client.provide(WORKERS, workers);
  const startWorker = workerStarter(host, "client");
  let isClosing = false;
  client.drains.add(async () => {
    isClosing = true;
    const drained = workers.drain();
    workers.releaseAll();
    if (workers.all.size > 0) await within(environment.clock, STOP_TIMEOUT_MS, drained);
    workers.stop();
  });
  return {
    queue<T, R>(name: string, options?: QueueOptions) {
      const policy = queuePolicyHandleOf(host, name, options);
      const handle = queueClientOf<T, R>(name, { ...host, policy });
      return Object.freeze<ClientQueue<T, R>>({
        ...handle,
        work(handler, options = {}) {
          const settings = settingsOf(name, handler as TaskHandler<unknown>, options);
          if (isClosing) throw new StoppedError(WORK);
          return startWorker(settings, policy);
        },
      });
    },
  };
}
