/**
 * Serves a client's calls of a queue.
 *
 * @module
 */
import { hasPolicy, isQueuePolicy } from "../../coordination/core/reducer/queues.ts";
import { awaitOutcome, queueClientOf, servingContext } from "./caller/queue_calls.ts";
import { callOlderQueue } from "./compat/relay.ts";
import { assertRange } from "../../../kit/pure/arguments.ts";
import type { StoreHost } from "../../store/caller/member.ts";
import type { ClientRequest } from "../../member/relay/protocol.ts";
import { QUEUES } from "./caller/endpoint.ts";

const ACTION = "serve the client's request";
/** Bounds the wait for a client that has gone. */
const MAX_WAIT_MS = 10_000;

/** Resolves to JSON data, or `undefined`. */
export async function callQueue(
  host: StoreHost,
  { queue, call, order }: ClientRequest & { readonly type: "queue" },
): Promise<unknown> {
  const handle = queueClientOf(queue, host);
  switch (call.method) {
    case "pause":
    case "resume": {
      const action = `${call.method} a queue`;
      const change = { name: queue, paused: call.method === "pause", order };
      return await servingContext(host, action).connect(QUEUES).configure(action, change, {});
    }
    case "isPaused":
      return await handle.isPaused();
    case "result":
      assertRange(ACTION, "waitMs", call.waitMs, { type: "number", min: 0 });
      return await awaitOutcome(
        host,
        queue,
        call.id,
        { key: call.key },
        Math.min(call.waitMs, MAX_WAIT_MS),
      );
    case "configure":
    case "configureIfAbsent":
    case "configureUnordered": {
      const action = "set the policy of a queue";
      if (!isQueuePolicy(call.policy)) throw new TypeError(`Cannot ${action} as it is malformed`);
      const context = servingContext(host, action, "queuePolicies");
      const queues = context.connect(QUEUES);
      if (call.method === "configureIfAbsent") {
        // An empty change makes this member's state current, and waits for the leaders to have it.
        await queues.configure(action, { name: queue }, {});
        if (!hasPolicy(context.state.queues?.find(({ name }) => name === queue), {})) return;
      }
      return await queues.configure(action, { name: queue, policy: call.policy, order }, {});
    }
    default:
      return await callOlderQueue(host, queue, call);
  }
}
