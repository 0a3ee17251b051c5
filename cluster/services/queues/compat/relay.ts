/**
 * Executes the queue calls of clients that do not number their operations.
 *
 * @module
 */
import { unpack } from "../../../member/relay/protocol.ts";
import { assertRange } from "../../../../kit/pure/arguments.ts";
import { findTask, queueClientOf, servingContext } from "../caller/queue_calls.ts";
import { QUEUES } from "../caller/endpoint.ts";
import type { AddOptions } from "../caller/types.ts";
import type { StoreHost } from "../../../store/caller/member.ts";
import { END_CURSOR } from "../../../store/table/table.ts";
import type { ClientFailedPage, OlderQueueCall } from "./protocol.ts";

const ACTION = "serve the client's request";

export async function addTask(
  host: StoreHost,
  queue: string,
  args: readonly string[],
): Promise<void> {
  const [data, options] = args.map(unpack);
  await queueClientOf(queue, host).add(data, options as AddOptions);
}

export async function callOlderQueue(
  host: StoreHost,
  queue: string,
  call: OlderQueueCall,
): Promise<unknown> {
  const handle = queueClientOf(queue, host);
  switch (call.method) {
    case "stats":
      return await handle.stats();
    case "get":
      return await findTask(host, queue, call.id, { key: call.key });
    case "retry":
    case "remove":
      return await handle[call.method](call.id, { key: call.key });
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
