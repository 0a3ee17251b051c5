import { handlersOf } from "../../member/relay/request_table.ts";
import { implement, type Service } from "../../member/service.ts";
import { JOB_CALLS, JobEndpoint } from "./engine/endpoint.ts";
import { jobServiceOf } from "./engine/job_service.ts";
import { JOBS } from "./engine/method.ts";
import { jobInventory } from "./inventory.ts";
import { JOB_KEYS } from "./stored_format.ts";
import { jobMetrics } from "./metrics.ts";
import { runJob } from "./operator.ts";
import { LOCK_REQUESTS } from "./protocol.ts";
import { relayLock } from "./relay.ts";

/** Scheduled jobs, locks and singletons. */
export const jobs: Service = {
  endpoints: [implement(JOB_CALLS, (context) => new JobEndpoint(context))],
  servePeers(context) {
    context.rpc.respond(JOBS, async (request) => await jobServiceOf(context).handle(request));
  },
  serveClients: ({ host }) =>
    handlersOf(LOCK_REQUESTS, {
      lock: ({ request, timeoutMs }, order) => relayLock(host, request, timeoutMs, order),
    }),
  storedFormats: [JOB_KEYS],
  inventory: jobInventory,
  metrics: jobMetrics,
  commands: { runJob: { run: runJob } },
};
