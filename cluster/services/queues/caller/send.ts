/**
 * Sends commands and queries as operations of the store, which retries them across leader changes
 * and executes each once.
 *
 * @module
 */
import type { ComponentKey } from "../../../coordination/components.ts";
import type { QueuePolicy } from "../../../coordination/core/state.ts";
import type { CallSettings, Served } from "../../../store/caller/call.ts";
import type { Declaration, Declarations } from "../../../store/caller/declarations.ts";
import type { RequestContext } from "../../../store/caller/member.ts";
import { TASKS } from "../../../store/core/keys.ts";
import { type Done, operation } from "../../../store/core/operation.ts";
import { NEEDS_BUDGET } from "../../../store/core/procedure.ts";
import { END_CURSOR } from "../../../store/table/table.ts";
import {
  type Command,
  encodeCommand,
  type FailedPage,
  LEADER_FAILED,
  type Query,
  type Renewal,
} from "../core/commands.ts";
import { placementOf, taskKey } from "../core/records.ts";
import { leaderFailedError } from "./responses.ts";

/** The declarations of a member's or client's queues. */
export const QUEUE_POLICIES: ComponentKey<Declarations<QueuePolicy>> = { name: "queue policies" };

const NO_SETTINGS: CallSettings = {};
/**
 * These commands wait until a policy that this process has declared is in force. Reports and
 * renewals must not wait, since their tasks are already running.
 */
const FOLLOW_POLICY: ReadonlySet<string> = new Set(["add", "addBatch", "claim", "retry", "remove"]);
const resultOf = (served: Served): string | null => (served as Done).result ?? null;

/** The policy that this process has declared for a queue. */
export function declarationOf(
  { components }: Pick<RequestContext, "components">,
  queue: string,
): Declaration<QueuePolicy> | undefined {
  return components.find(QUEUE_POLICIES)?.all.get(queue);
}

/**
 * Resolves once the command is committed. Rejects as a write to a store does. A full member refuses
 * only adds, or it could never drain. `core/room.ts` bounds what the other commands add.
 */
export async function sendCommand(
  context: RequestContext,
  partition: number,
  command: Command | Renewal,
  settings: CallSettings = NO_SETTINGS,
): Promise<string | null> {
  const { type } = command;
  const name = type === "add" ? command.name : type === "addBatch" ? command.names[0] : undefined;
  const key = settings.isOrdered && name !== undefined
    ? taskKey(command.queue, placementOf(name))
    : TASKS;
  const call = operation(
    type === "renew" ? "query" : "call",
    key,
    encodeCommand(command),
    type === "add" || type === "addBatch" ? NEEDS_BUDGET : 0,
  );
  const policy = FOLLOW_POLICY.has(type) ? declarationOf(context, command.queue) : undefined;
  if (policy !== undefined) settings = { policy, ...settings };
  const result = await context.requests.run(partition, call, settings, resultOf);
  if ((type === "retry" || type === "remove") && result === JSON.stringify(LEADER_FAILED)) {
    throw leaderFailedError(type, command.queue);
  }
  return result;
}

/** Resolves to `undefined` if the queue has no task in the partition. Rejects as a read from a store does. */
export async function sendQuery<T>(
  context: RequestContext,
  partition: number,
  query: Query,
  signal: AbortSignal | undefined,
): Promise<T | undefined> {
  const read = operation("query", TASKS, encodeCommand(query));
  const policy = declarationOf(context, query.queue);
  const result = await context.requests.run(partition, read, { signal, policy }, resultOf);
  return result === null ? undefined : JSON.parse(result);
}

/** Reads a page of a partition's failed tasks. The first page has the cursor 0. */
export async function failedPage(
  context: RequestContext,
  queue: string,
  partition: number,
  cursor: number,
  signal: AbortSignal | undefined,
): Promise<FailedPage> {
  return await sendQuery(context, partition, { type: "failed", queue, cursor }, signal) ??
    { tasks: [], cursor: END_CURSOR };
}
