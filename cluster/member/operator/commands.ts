/**
 * Executes the commands of an authenticated operator.
 *
 * @module
 */
import { assertConsensus } from "../../coordination/coordination.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { upgradePending } from "../../coordination/protocol.ts";
import { MAX_LISTED } from "../../../dashboard/core/inventory.ts";
import type { ManualRun } from "../../services/jobs/core/runs.ts";
import { jobServiceOf } from "../../services/jobs/engine/job_service.ts";
import { leaderTimeoutError } from "../../services/jobs/engine/messages.ts";
import { assertInteger } from "../../../kit/pure/options.ts";
import { shown } from "../../../kit/pure/words.ts";
import { checkKey, checkName } from "../../store/caller/arguments.ts";
import { restoring } from "../../store/caller/failures.ts";
import { clearEntries, listEntries } from "../../store/caller/prefix_calls.ts";
import { storeNamespace } from "../../store/core/keys.ts";
import { operation, type Value } from "../../store/core/operation.ts";
import { ADMIN_OPERATIONS, runAdminOperation } from "../../http/admin.ts";
import { gatherInventory, gatherObjects } from "../monitoring/inventory/gather.ts";
import { clearBullmqQueue, clearKind, clearQueue } from "./clear.ts";
import { type CommandContext, operatorHost } from "./host.ts";
import type { ClearTarget, EncodedEntry, OperatorRequest } from "./protocol.ts";
import { executeOnQueue } from "../../services/queues/operator.ts";

const ACTION = "execute the command";

/** Yields the results of a request. @throws {ClusterError | TypeError | RangeError} */
export async function* execute(
  request: OperatorRequest,
  context: CommandContext,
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
  const feature = request.type === "clear" || request.type === "tasks"
    ? "groupPrefixes"
    : "inventory";
  if (!hasFeature(runtime.state, feature)) throw upgradePending(runtime.state, ACTION, feature);
  if ("limit" in request) assertInteger(ACTION, "limit", request.limit, MAX_LISTED);
  if ("prefix" in request) checkKey(request.prefix);
  const host = operatorHost(cluster, runtime);
  switch (request.type) {
    case "inventory":
      return yield await gatherInventory(runtime, { ...request, details: true });
    case "objects":
      return yield await gatherObjects(runtime, request);
    case "runJob":
      return yield await runJob(request.name, context);
    case "keys": {
      const namespace = namespaceFor(request.store);
      for await (const entries of listEntries(runtime, namespace + request.prefix, signal)) {
        if (entries.length > 0) yield entries.map(([key]) => key.slice(namespace.length));
      }
      return;
    }
    case "clear":
      await clear(request.target, request.name, context);
      return;
    case "tasks":
    case "failedTasks":
    case "failedTask":
    case "retryTask":
    case "removeTask":
    case "retryFailed":
      return yield* executeOnQueue(request, host, signal);
    default:
      throw new TypeError("The command is unknown: upgrade this member");
  }
}

function clear(target: ClearTarget, name: string, context: CommandContext): Promise<unknown> {
  const { runtime, signal } = context;
  if (runtime.state.restore !== undefined) throw restoring(ACTION);
  checkKey(name);
  switch (target) {
    case "store":
      return clearEntries(runtime, namespaceFor(name), signal);
    case "queue":
      return clearQueue(name, context);
    case "bullmq":
      return clearBullmqQueue(name, context);
    case "kind":
      return clearKind(name, context);
    default:
      throw new TypeError("The type of data is unknown: upgrade this member");
  }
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
  { cluster, runtime, signal }: CommandContext,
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

/** @returns The `dueMs` of the run, once its start is committed. */
async function runJob(name: string, { cluster, runtime, signal }: CommandContext): Promise<number> {
  const partition = cluster.partition(name);
  const response = await jobServiceOf(runtime).requestLeader<ManualRun>(
    partition,
    { type: "run", name, by: crypto.randomUUID() },
    { timeoutMs: CALL_TIMEOUT_MS, signal },
  );
  if (typeof response === "number") return response;
  if (response === null) {
    const { message } = leaderTimeoutError("start a run", name, {
      state: runtime.state,
      partition,
    });
    throw new Error(`${message}. It may still start: see jobs show before you repeat this`);
  }
  const cause = response === "running" ? "its previous run has not ended" : "no member declares it";
  throw new Error(`Cannot start the job ${shown(name)} as ${cause}: see jobs`);
}
