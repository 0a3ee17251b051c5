import { type ClientFailedPage, pack, type QueueCall } from "../../cluster/clients/protocol.ts";
import { ADD_OPTIONS, assertName, taskSettingsOf } from "../../messaging/queue/engine/arguments.ts";
import type { FoundTask, TaskOutcome } from "../../messaging/queue/core/commands.ts";
import { encodeData } from "../../messaging/queue/engine/data.ts";
import {
  failedTaskOf,
  isOutage,
  resultOf,
  taskInfoOf,
} from "../../messaging/queue/engine/responses.ts";
import type {
  QueueClient,
  QueueControls,
  QueueStats,
  TaskOptions,
} from "../../messaging/queue/engine/types.ts";
import type { CallOptions } from "../../kit/calls.ts";
import { systemClock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import { pause } from "../../kit/scheduling/clock_waits.ts";
import { assertOptions } from "../../kit/pure/arguments.ts";
import type { DeclaredPolicies } from "./policies.ts";
import type { RequestOptions, Session } from "./session.ts";

const ADD = "add a task";
const RETRY_MS = 250;
/** The sessions whose cluster has served a queue call, and so is not of a release without clients. */
const served = new WeakSet<Session>();

/** The methods of `client.queue()` that need no worker. */
export function queueCalls<T, R>(
  session: Session,
  policies: DeclaredPolicies,
  queue: string,
  logger: Logger,
): QueueClient<T> & QueueControls<R> {
  async function send<Value>(
    call: QueueCall,
    { signal }: CallOptions,
    repeat?: RequestOptions["repeat"],
  ): Promise<Value> {
    const request = () =>
      session.request({ type: "queue", queue, call }, { ...(signal && { signal }), repeat });
    const { value } = await policies.whenInForce(queue, signal, request);
    served.add(session);
    return value === "" ? undefined as Value : JSON.parse(value);
  }

  async function onQueue<Value>(
    method: "stats" | "pause" | "resume" | "isPaused",
    options: CallOptions = {},
  ): Promise<Value> {
    assertOptions(`call ${method}() of a queue`, options, ["signal"]);
    return await send(
      { method },
      options,
      method === "pause" || method === "resume" ? "deduplicated" : "read",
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
    name: queue,
    async add(data, options = {}) {
      assertOptions(ADD, options, ADD_OPTIONS);
      // With an id of the client's, a repetition at another member finds the first task.
      const { id = crypto.randomUUID(), key, signal } = options;
      assertTask(ADD, id, key);
      const settings = taskSettingsOf(options);
      const onDuplicate = options.id === undefined ? undefined : settings.onDuplicate;
      const args = [
        data === undefined ? "" : encodeData(data, logger),
        pack({ ...settings, id, key, onDuplicate }),
      ];
      // A repetition would take its own task for a duplicate.
      const repeat = onDuplicate === "error" ? undefined : "deduplicated";
      const request = () =>
        session.request({ type: "addTask", queue, args }, { ...(signal && { signal }), repeat });
      await policies.whenInForce(queue, signal, request);
      served.add(session);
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
      const { timeoutMs } = session.context.settings;
      const waitMs = timeoutMs / 4;
      const call = { method: "result", id, key: options.key, waitMs } as const;
      let unservedMs = 0;
      for (;;) {
        const outcome = await send<TaskOutcome>(call, options, "read").catch((error) => {
          options.signal?.throwIfAborted();
          // A member that is starting or closing serves no clients, like one of an old release.
          const isRestarting = isUnserved(error) &&
            (served.has(session) || (unservedMs += RETRY_MS) <= timeoutMs);
          if (!isOutage(error) && !isRestarting) throw error;
        });
        if (!outcome) await pause(systemClock(), RETRY_MS, options.signal);
        else if (outcome[0] !== "pending") return resultOf(outcome, queue, id) as R;
      }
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
    stats: async (options) => Object.freeze(await onQueue<QueueStats>("stats", options)),
    pause: (options) => onQueue("pause", options),
    resume: (options) => onQueue("resume", options),
    isPaused: (options) => onQueue("isPaused", options),
    retry: (id, options) => onTask("retry", id, options),
    remove: (id, options) => onTask("remove", id, options),
  };
}

function assertTask(action: string, id: string, key: string | undefined): void {
  assertName(action, "'id'", id);
  if (key !== undefined) assertName(action, "'key'", key);
}

/** Whether no member took the request. A member's own `upgradePending` is about the protocol level, and lasts. */
function isUnserved({ reason, message }: Error & { readonly reason?: string }): boolean {
  return reason === "upgradePending" && message.startsWith("Cannot finish the call");
}
