import { pack } from "../../cluster/clients/protocol.ts";
import { ADD_OPTIONS, assertName } from "../../jobs/queue/arguments.ts";
import { assertOptions } from "../../kit/pure/arguments.ts";
import { settingsOf } from "../../messaging/queue/handle.ts";
import type { TaskHandler } from "../../messaging/queue/types.ts";
import type { Session } from "./session.ts";
import type { ClientQueue } from "./types.ts";
import type { ClientWorkers } from "./workers.ts";

const ADD = "add a task";

/** See `client.queue()`. */
export function clientQueue<T>(
  session: Session,
  workers: ClientWorkers,
  queue: string,
): ClientQueue<T> {
  assertName("use a queue", "its name", queue);
  return Object.freeze<ClientQueue<T>>({
    name: queue,
    work: (handler, options = {}) =>
      workers.start(settingsOf(queue, handler as TaskHandler<unknown>, options)),
    async add(data, options = {}) {
      assertOptions(ADD, options, ADD_OPTIONS);
      // With an id of the client's, a repetition at another member finds the first task.
      const { id = crypto.randomUUID(), key, delayMs, attempts, backoffMs, signal } = options;
      const args = [data, { id, key, delayMs, attempts, backoffMs }].map(pack);
      await session.request({ type: "addTask", queue, args }, {
        ...(signal && { signal }),
        repeat: "deduplicated",
      });
      return id;
    },
  });
}
