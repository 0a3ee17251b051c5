/**
 * Serves a client's calls of a queue.
 *
 * @module
 */
import { isQueuePolicy } from "../../coordination/core/reducer/queues.ts";
import { TASKS } from "../../store/core/keys.ts";
import { NEEDS_BUDGET } from "../../store/core/procedure.ts";
import { MAX_VALUE_LENGTH } from "../../store/values.ts";
import { queueCountersOf } from "./caller/counters.ts";
import { awaitOutcome, queueClientOf, servingContext } from "./caller/queue_calls.ts";
import { assertRange } from "../../../kit/pure/arguments.ts";
import type { StoreHost } from "../../store/caller/member.ts";
import { declaredBy } from "../../member/relay/declared.ts";
import { MAX_ID_LENGTH, OTHER, type Subject } from "../../member/relay/operation_checks.ts";
import { unknownRequest } from "../../member/relay/protocol.ts";
import type { Operation } from "../../store/core/operation.ts";
import { QUEUES } from "./caller/endpoint.ts";
import { decodeCommand } from "./core/commands.ts";
import { placementOf } from "./core/records.ts";
import type { QueueCallRequest } from "./protocol.ts";

const ACTION = "serve the client's request";
/** Bounds the wait for a client that has gone. */
const MAX_WAIT_MS = 10_000;
/** A task's data comes with its name and settings. */
const MAX_COMMAND_LENGTH = MAX_VALUE_LENGTH + MAX_ID_LENGTH;
const QUERIES = ["stats", "failed", "find", "get"];

/** Resolves to JSON data, or `undefined`. */
export async function callQueue(
  host: StoreHost,
  { queue, call, order }: QueueCallRequest,
): Promise<unknown> {
  const handle = queueClientOf(queue, host);
  switch (call.method) {
    case "pause":
    case "resume": {
      const action = `${call.method} a queue`;
      const change = { name: queue, paused: call.method === "pause", order };
      return void await servingContext(host, action).connect(QUEUES).configure(action, change, {});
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
      const declared = declaredBy(call.declaredVersion, call.method === "configureIfAbsent");
      const change = { name: queue, ...declared, policy: call.policy, order };
      return await servingContext(host, action).connect(QUEUES).configure(action, change, {});
    }
    default:
      throw unknownRequest();
  }
}

const statsOf: NonNullable<Subject["statsOf"]> = (context, queue) =>
  queueCountersOf(context).of(queue).adds;

/** Admits only the operations that the handle of a queue sends. */
export function queueSubjectOf(
  { type, key, text, argument }: Operation,
  partition: number,
  partitionOf: (key: string) => number,
): Subject | undefined {
  if (!key.startsWith(TASKS) || text === null || text.length > MAX_COMMAND_LENGTH) return;
  const command = decodeCommand(text);
  if (command === undefined) return;
  if (type === "query") return QUERIES.includes(command.type) ? OTHER : undefined;
  if (command.type === "retry" || command.type === "remove") return OTHER;
  if ((command.type !== "add" && command.type !== "addBatch") || argument !== NEEDS_BUDGET) return;
  const names = command.type === "add" ? [command.name] : command.names;
  if (names.some((name) => partitionOf(placementOf(name)) !== partition)) return;
  return { kind: "procedure", name: command.queue, count: names.length, statsOf };
}
