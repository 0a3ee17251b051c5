import { detached } from "../../../kit/context.ts";
import { implement, type OperatorCommand, type Service } from "../../member/service.ts";
import { namespaceOf, QUEUE_NAMESPACES, TASK_STATES } from "../../store/core/keys.ts";
import { QUEUES } from "./caller/endpoint.ts";
import { QueueEndpoint } from "./caller/local_endpoint.ts";
import { COUNTERS_SERVICE } from "./caller/method.ts";
import { LAST_TOKEN, parseKey, placementOf, withoutClaim } from "./core/records.ts";
import { serveQueues } from "./engine/leader.ts";
import { WorkerRelay } from "./engine/worker_relay.ts";
import { memberWorkers } from "./engine/workers.ts";
import { queueInventory } from "./inventory.ts";
import { queueMetrics } from "./metrics.ts";
import { clearQueue, executeOnQueue, listFailedTasks, pauseQueue, retryTask } from "./operator.ts";
import type {
  QueueCallRequest,
  QueueClientRequest,
  QueueRequest,
  WorkerRequest,
} from "./protocol.ts";
import { callQueue, queueSubjectOf } from "./relay.ts";
import { WORKERS } from "./worker/endpoint.ts";

/** Queues of tasks, and their workers. */
export const queues: Service<QueueClientRequest["type"]> = {
  endpoints: [
    implement(QUEUES, (context) => new QueueEndpoint(context)),
    implement(WORKERS, (context) => detached(() => memberWorkers(context))),
  ],
  servePeers: serveQueues,
  serveClients(context) {
    const { host } = context;
    let workers: WorkerRelay | undefined;
    return {
      queue: async (request: QueueCallRequest) =>
        JSON.stringify(await callQueue(host, request)) ?? "",
      worker({ request, order }: WorkerRequest) {
        workers ??= new WorkerRelay(context);
        return workers.handle(request, order);
      },
    };
  },
  checkProcedureCall: queueSubjectOf,
  storedFormats: [{
    namespaces: QUEUE_NAMESPACES,
    userData: "queues",
    placementKeyOf: (key) => placementOf(parseKey(key).name),
    portable: (key, text) => key.startsWith(TASK_STATES) ? withoutClaim(text) : text,
  }, {
    namespaces: [namespaceOf(LAST_TOKEN)],
    tokenOf: (key, text) => key === LAST_TOKEN ? Number(text) : 0,
  }],
  inventory: queueInventory,
  metrics: queueMetrics,
  expireCounters({ components, clock }) {
    components.find(COUNTERS_SERVICE)?.expire(clock.now(), ({ workers }) => workers > 0);
  },
  commands: {
    tasks: { run: executeOnQueue },
    failedTasks: { run: executeOnQueue },
    failedTask: { run: executeOnQueue },
    retryTask: { run: executeOnQueue },
    removeTask: { run: executeOnQueue },
    retryFailed: { run: executeOnQueue },
  } satisfies Record<QueueRequest["type"], OperatorCommand>,
  clear: { queue: clearQueue },
  admin: { "/pause-queue": pauseQueue, "/failed-tasks": listFailedTasks, "/retry-task": retryTask },
};
