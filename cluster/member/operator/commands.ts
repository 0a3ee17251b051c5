/**
 * Executes the commands of an authenticated operator.
 *
 * @module
 */
import { assertConsensus } from "../../coordination/coordination.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { MAX_LISTED } from "../../../dashboard/core/inventory.ts";
import { assertInteger } from "../../../kit/pure/options.ts";
import { checkKey, checkName } from "../../store/caller/arguments.ts";
import { restoring } from "../../store/caller/failures.ts";
import { clearEntries, listEntries } from "../../store/caller/prefix_calls.ts";
import { storeNamespace } from "../../store/core/keys.ts";
import { type Done, operation, type Value } from "../../store/core/operation.ts";
import type { ClusterAdmin } from "../cluster_access.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import { gatherInventory } from "../monitoring/inventory/gather.ts";
import { type CommandContext, entriesOf, type Selection } from "../service.ts";
import { ADMIN_OPERATIONS, runAdminOperation } from "./admin_operations.ts";
import type { EncodedEntry, OperatorRequest } from "./protocol.ts";

const ACTION = "execute the command";

type ClearRequest = OperatorRequest & { readonly type: "clear" | "clearKeys" };

interface OperatorContext extends CommandContext {
  readonly cluster: ClusterAdmin;
  readonly runtime: MemberRuntime;
}

/** Yields the results of a request. @throws {ClusterError | TypeError | RangeError} */
export async function* execute(
  request: OperatorRequest,
  context: OperatorContext,
): AsyncGenerator<unknown> {
  const { cluster, runtime, signal } = context;
  if (request.type === "admin" && Object.hasOwn(ADMIN_OPERATIONS, request.path)) {
    // As over HTTP, an interrupted command cancels nothing.
    const options = { cluster, runtime, signal: new AbortController().signal };
    return yield await runAdminOperation(
      ADMIN_OPERATIONS[request.path]!,
      JSON.stringify(request.body ?? {}),
      options,
    );
  }
  assertConsensus(runtime.coordination, ACTION);
  if (runtime.state.partitions.length === 0) {
    throw new ClusterError(
      "noMajority",
      `Cannot ${ACTION} as this member has not joined a cluster yet`,
    );
  }
  if (request.type === "get") return yield* get(request.store, request.key, context);
  const command = entriesOf(runtime.services, ({ commands }) => commands).get(request.type);
  if ("limit" in request) assertInteger(ACTION, "limit", request.limit, MAX_LISTED);
  if ("prefix" in request) checkKey(request.prefix);
  switch (request.type) {
    case "inventory":
      return yield await gatherInventory(runtime, { ...request, details: true });
    case "keys": {
      const namespace = namespaceFor(request.store);
      for await (const entries of listEntries(runtime, namespace + request.prefix, signal)) {
        if (entries.length > 0) yield entries.map(([key]) => key.slice(namespace.length));
      }
      return;
    }
    case "clear":
      return void await clearAndLog(request, context);
    case "clearKeys":
      return yield await clearAndLog(request, context);
    default:
      if (command !== undefined) return yield* command.run(request, context);
      throw new TypeError("The command is unknown: upgrade this member");
  }
}

/** The start is logged, since a member that crashes meanwhile has deleted a part. */
async function clearAndLog(request: ClearRequest, context: OperatorContext): Promise<unknown> {
  const { logger } = context.runtime, { type, target, name } = request;
  const clearing = clear(request, context);
  // A key can be a session's id, which does not belong in a log.
  const logged = { target, name, ...(type === "clearKeys" && { isPartial: true }) };
  logger.warn("an operator is deleting data with the command clear", logged);
  return await clearing.catch((error) => {
    logger.warn("the operator's command clear was refused or interrupted", { ...logged, error });
    throw error;
  });
}

function clear(request: ClearRequest, context: OperatorContext): Promise<unknown> {
  const { runtime } = context, { target, name } = request;
  if (runtime.state.restore !== undefined) throw restoring(ACTION);
  checkKey(name);
  const selection = request.type === "clear" ? { prefix: "" } : request;
  checkKey("key" in selection ? selection.key : selection.prefix);
  const clearKeys = target === "store"
    ? clearStore
    : entriesOf(runtime.services, (service) => service.clearKeys).get(target);
  if (clearKeys !== undefined) return clearKeys(name, selection, context);
  const clear = entriesOf(runtime.services, (service) => service.clear).get(target);
  if (clear !== undefined && request.type === "clear") return clear(name, context);
  throw new TypeError("The type of data is unknown: upgrade this member");
}

function clearStore(
  name: string,
  selection: Selection,
  { cluster, runtime, signal }: OperatorContext,
): Promise<number> {
  const namespace = namespaceFor(name);
  if ("prefix" in selection) return clearEntries(runtime, namespace + selection.prefix, signal);
  return runtime.requests.run(
    cluster.partition(selection.key),
    operation("take", namespace + selection.key),
    { signal },
    (result) => Number((result as Done).result !== null),
  );
}

/** A NUL in the name would reach other namespaces. */
function namespaceFor(store: string): string {
  checkName("its name", store);
  if (store.includes("\0")) throw new TypeError("The name of a store must not contain NUL");
  return storeNamespace(store);
}

/** Bypasses the store's handle, so that its hit rate stays the application's. */
async function* get(
  store: string,
  key: string,
  { cluster, runtime, signal }: OperatorContext,
): AsyncGenerator<EncodedEntry> {
  checkKey(key);
  const { text, expiresAtMs } = await runtime.requests.run(
    cluster.partition(key),
    operation("get", namespaceFor(store) + key),
    { signal },
    (result) => result as Value,
  );
  if (text !== null) yield { text, expiresAtMs: expiresAtMs < Infinity ? expiresAtMs : undefined };
}
