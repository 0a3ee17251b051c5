/**
 * Serves a client's calls of a queue. The member loads this with the first.
 *
 * @module
 */
import { hasPolicy, isQueuePolicy } from "../../coordination/core/reducer/queues.ts";
import {
  awaitOutcome,
  findTask,
  queueClientOf,
  servingContext,
} from "../../messaging/queue/engine/client.ts";
import type { AddOptions } from "../../messaging/queue/engine/types.ts";
import { assertRange } from "../../kit/pure/arguments.ts";
import type { StoreHost } from "../../store/client/member.ts";
import { END_CURSOR } from "../../store/table/table.ts";
import { type ClientFailedPage, type QueueCall, unpack } from "./protocol.ts";
import { QUEUES } from "../../messaging/queue/engine/endpoint.ts";

const ACTION = "serve the client's request";
/** Bounds the wait for a client that has gone. */
const MAX_WAIT_MS = 10_000;

export async function addTask(
  host: StoreHost,
  queue: string,
  args: readonly string[],
): Promise<void> {
  const [data, options] = args.map(unpack);
  await queueClientOf(queue, host).add(data, options as AddOptions);
}

/** Resolves to JSON data, or `undefined`. */
export async function callQueue(host: StoreHost, queue: string, call: QueueCall): Promise<unknown> {
  const handle = queueClientOf(queue, host);
  switch (call.method) {
    case "stats":
    case "pause":
    case "resume":
    case "isPaused":
      return await handle[call.method]();
    case "get":
      return await findTask(host, queue, call.id, { key: call.key });
    case "retry":
    case "remove":
      return await handle[call.method](call.id, { key: call.key });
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
      return await queues.configure(action, { name: queue, policy: call.policy }, {});
    }
    case "failed": {
      const context = servingContext(host, "list failed tasks");
      const { partition } = call, max = context.state.partitions.length - 1;
      assertRange(ACTION, "partition", partition, { type: "integer", min: 0, max });
      assertRange(ACTION, "cursor", call.cursor, { type: "integer", min: 0, below: END_CURSOR });
      const { tasks, cursor } = await context.connect(QUEUES).failedPage(
        queue,
        partition,
        call.cursor,
        {},
      );
      const next = cursor < END_CURSOR
        ? { partition, cursor }
        : { partition: partition + 1, cursor: 0 };
      return { tasks, ...(next.partition <= max && { next }) } satisfies ClientFailedPage;
    }
    default:
      throw new TypeError(`Cannot ${ACTION} as it is unknown: upgrade members`);
  }
}
