/**
 * Sends commands and queries as operations of the store, which retries them across leader changes
 * and executes each once.
 *
 * @module
 */
import type { CallSettings, Served } from "../../../store/caller/call.ts";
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
import { whenInForce } from "./policies.ts";
import { leaderFailedError } from "./responses.ts";

const NO_SETTINGS: CallSettings = {};
/** The commands that wait for a declared policy. Those of running tasks must not. */
const FOLLOW_POLICY: ReadonlySet<string> = new Set(["add", "addBatch", "claim", "retry", "remove"]);
const resultOf = (served: Served): string | null => (served as Done).result ?? null;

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
  const send = () => context.requests.run(partition, call, settings, resultOf);
  const result =
    await (FOLLOW_POLICY.has(type) ? whenInForce(context, command.queue, settings, send) : send());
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
  const send = () => context.requests.run(partition, read, { signal }, resultOf);
  const result = await whenInForce(context, query.queue, { signal }, send);
  return result === null ? undefined : JSON.parse(result);
}

/** A page of a partition's failed tasks, from cursor 0 on. */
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
