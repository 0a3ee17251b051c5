import type { ServiceClient } from "../../../member/client_service.ts";
import { pack } from "../../../member/relay/protocol.ts";
import { taskName } from "../core/records.ts";
import { ADD_OPTIONS, assertName, taskSettingsOf } from "../caller/arguments.ts";
import type { FoundTask } from "../core/commands.ts";
import { encodeData } from "../caller/data.ts";
import { failedTaskOf, resultOf, taskInfoOf } from "../caller/responses.ts";
import type { QueueClient, QueueControls, QueueStats, TaskOptions } from "../caller/types.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { assertOptions } from "../../../../kit/pure/arguments.ts";
import { clientPoliciesOf } from "../client/policies.ts";
import type { ClientQueues } from "../client/queues.ts";
import type { QueueClientRequest } from "../protocol.ts";
import type { ClientFailedPage, OlderQueueCall } from "./protocol.ts";

const ADD = "add a task";

/** The methods of a queue that differ when a member executes them. */
export function queueCalls<T, R>(
  client: ServiceClient<QueueClientRequest>,
  queues: ClientQueues,
  queue: string,
): Partial<QueueClient<T> & QueueControls<R>> {
  const { session, logger } = client;

  function send<Value>(
    call: OlderQueueCall,
    options: CallOptions,
    repeat?: "read",
  ): Promise<Value> {
    const { signal } = options;
    return queues.send(
      queue,
      options,
      () => session.requestUnordered({ type: "queue", queue, call }, { signal, repeat }),
    );
  }

  /** A repetition could report that there was no such task, so there is none. */
  async function onTask(
    method: "retry" | "remove",
    id: string,
    options: TaskOptions = {},
  ): Promise<boolean> {
    assertOptions(`${method} a task`, options, ["key", "signal"]);
    assertTask(`${method} a task`, id, options.key);
    return await send({ method, id, key: options.key }, options);
  }

  return {
    async add(data, options = {}) {
      assertOptions(ADD, options, ADD_OPTIONS);
      // With an id of the client's, a repetition at another member finds the first task.
      const { id = crypto.randomUUID(), key, signal } = options;
      assertTask(ADD, id, key);
      const settings = taskSettingsOf(options);
      const onDuplicate = options.id === undefined ? undefined : settings.onDuplicate;
      const args = [
        data === undefined ? "" : encodeData(data, logger, queue),
        pack({ ...settings, id, key, onDuplicate }),
      ];
      // A repetition would take its own task for a duplicate.
      const repeat = onDuplicate === "error" ? undefined : "deduplicated";
      const request = () =>
        session.requestUnordered({ type: "addTask", queue, args }, {
          ...(signal && { signal }),
          repeat,
        });
      await clientPoliciesOf(client).whenInForce(queue, { signal }, request);
      return id;
    },
    async get(id, options = {}) {
      assertOptions("get a task", options, ["key", "signal"]);
      assertTask("get a task", id, options.key);
      const call = { method: "get", id, key: options.key } as const;
      return taskInfoOf<T>(await send<FoundTask | undefined>(call, options, "read"));
    },
    async result(id, options = {}) {
      const action = "get a task's result";
      assertOptions(action, options, ["key", "signal"]);
      assertTask(action, id, options.key);
      const task = { queue, name: taskName(id, options.key) };
      return resultOf(await queues.outcome(task, undefined, options), queue, id) as R;
    },
    async *failed(options = {}) {
      assertOptions("list failed tasks", options, ["signal"]);
      for (let next: ClientFailedPage["next"] = { partition: 0, cursor: 0 }; next !== undefined;) {
        const page: ClientFailedPage = await send({ method: "failed", ...next }, options, "read");
        for (const task of page.tasks) {
          options.signal?.throwIfAborted();
          yield failedTaskOf<T>(task);
        }
        next = page.next;
      }
    },
    async stats(options = {}) {
      assertOptions("count tasks", options, ["signal"]);
      return Object.freeze(
        await send<QueueStats>({ method: "stats" }, options, "read"),
      );
    },
    retry: (id, options) => onTask("retry", id, options),
    remove: (id, options) => onTask("remove", id, options),
  };
}

function assertTask(action: string, id: string, key: string | undefined): void {
  assertName(action, "'id'", id);
  if (key !== undefined) assertName(action, "'key'", key);
}
