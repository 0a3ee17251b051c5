/**
 * The admin routes, which require the cluster's secret.
 *
 * @module
 */
import type { Context } from "hono";
import { abortable } from "@std/async";
import { shown } from "../../kit/pure/words.ts";
import { decodeText } from "../../kit/text.ts";
import { timeout } from "../../kit/scheduling/system_timeouts.ts";
import { parsePartition, type PartitionId } from "../coordination/placement/partition_id.ts";
import type { ClusterAdmin } from "../member/cluster_access.ts";
import type { MemberRuntime } from "../member/member_runtime.ts";
import { assertConsensus } from "../coordination/coordination.ts";
import { ClusterError } from "../coordination/errors.ts";
import { operatorHost } from "../member/operator/host.ts";
import { hasBearerSecret } from "./bearer.ts";
import type { ApiOptions } from "./limits.ts";
import type { MonitoringContext } from "../member/monitoring/monitoring_context.ts";
import { loadModule } from "../../kit/load_module.ts";

type Body = Readonly<Record<string, unknown>>;

export interface AdminOperation {
  /** The accepted body fields. Others are rejected: a misspelt `dryRun` must not move data. */
  readonly fields: readonly string[];
  readonly run: (
    cluster: ClusterAdmin,
    body: Body,
    signal: AbortSignal,
    runtime: MemberRuntime | undefined,
  ) => Promise<unknown>;
}

/** The handlers by path. */
export const ADMIN_OPERATIONS: Readonly<Record<string, AdminOperation>> = {
  "/drain": {
    fields: ["member"],
    run: (cluster, body, signal) => cluster.drain(nameIn(body, "member"), { signal }),
  },
  "/remove": {
    fields: ["member"],
    run: (cluster, body, signal) => cluster.remove(nameIn(body, "member"), { signal }),
  },
  "/transfer": {
    fields: ["key", "partition", "to"],
    run: (cluster, body, signal) =>
      cluster.transferLeadership(subjectIn(body, cluster), nameIn(body, "to"), { signal }),
  },
  "/rebalance": {
    fields: ["dryRun"],
    async run(cluster, { dryRun = false }, signal) {
      if (typeof dryRun !== "boolean") refuse("dryRun", "true or false", dryRun);
      const { moves, durationMs } = await cluster.rebalance({ dryRun, signal });
      return {
        durationMs,
        moves: moves.map(({ partition, from, to }) => ({
          partition,
          from: from?.name,
          to: to.name,
        })),
      };
    },
  },
  "/pause": {
    fields: ["forMs"],
    run(cluster, { forMs }, signal) {
      if (typeof forMs !== "number") refuse("forMs", "a number", forMs);
      return cluster.pauseRebalancing(forMs, { signal });
    },
  },
  "/pause-queue": {
    fields: ["queue", "paused"],
    async run(cluster, { queue, paused }, signal, runtime) {
      if (typeof queue !== "string") refuse("queue", "the name of a queue", queue);
      if (typeof paused !== "boolean") refuse("paused", "true or false", paused);
      const { queueClientOf } = await loadModule(
        "cluster/services/queues/caller/queue_calls",
        () => import("../services/queues/caller/queue_calls.ts"),
      );
      // Without a runtime there is no majority, which was refused before.
      assertConsensus(runtime!.coordination, "pause a queue");
      const handle = queueClientOf(queue, operatorHost(cluster, runtime!));
      await (paused ? handle.pause({ signal }) : handle.resume({ signal }));
    },
  },
  "/recover": { fields: [], run: (cluster, _, signal) => cluster.recover({ signal }) },
};

/** Authenticates, validates and executes a request. */
export async function handleAdminRequest(
  c: Context,
  operation: AdminOperation,
  { cluster, options, runtime }: MonitoringContext,
  limits: Required<ApiOptions>,
): Promise<Response> {
  if (options.secret === undefined) {
    return c.json({ error: "admin requests need a cluster with a 'secret'" }, 403);
  }
  if (!hasBearerSecret(c.req.header("authorization"), options)) {
    return c.json({ error: "give the cluster's secret as 'authorization: Bearer …'" }, 401, {
      "www-authenticate": "Bearer",
    });
  }
  const text = await readBody(c, limits);
  if (typeof text !== "string") return text;
  try {
    // Deno prints a warning when a request's signal is read, and the signal would only cancel the wait.
    const { signal } = "Deno" in globalThis ? new AbortController() : c.req.raw;
    const result = await runAdminOperation(operation, text, {
      cluster,
      runtime: runtime(),
      signal,
    });
    return c.json({ success: true, result, epoch: cluster.version });
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    if (error instanceof ClusterError) {
      const { reason, outcome } = error;
      return c.json({ error: message, reason, outcome }, reason === "noMajority" ? 503 : 409);
    }
    const isMisuse = error instanceof TypeError || error instanceof RangeError;
    return c.json({ error: message }, isMisuse ? 400 : 503);
  }
}

/** Validates the JSON body of an authenticated request, and executes it. */
export async function runAdminOperation(
  operation: AdminOperation,
  text: string,
  { cluster, runtime, signal }: {
    readonly cluster: ClusterAdmin;
    readonly runtime: MemberRuntime | undefined;
    readonly signal: AbortSignal;
  },
): Promise<unknown> {
  const body = parse(text, operation.fields);
  if (
    operation !== ADMIN_OPERATIONS["/recover"] && body.dryRun !== true &&
    !runtime?.strategy.hasQuorum
  ) {
    throw new ClusterError(
      "noMajority",
      `Cannot execute the request: ${cluster.health.reasons.join("; ")}`,
    );
  }
  return await operation.run(cluster, body, signal, runtime) ?? null;
}

/** Returns the body, or an error response if it is too large or too slow. */
async function readBody(
  c: Context,
  { maxBodyBytes, bodyTimeoutMs }: Required<ApiOptions>,
): Promise<string | Response> {
  const tooLarge = () => c.json({ error: `the body must have at most ${maxBodyBytes} bytes` }, 413);
  if (Number(c.req.header("content-length")) > maxBodyBytes) return tooLarge();
  const reader = c.req.raw.body?.getReader();
  if (reader === undefined) return "";
  const late = new AbortController();
  const timer = timeout(bodyTimeoutMs, () => late.abort());
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  try {
    for (let bytes = 0; bytes <= maxBodyBytes;) {
      const { done, value } = await abortable(reader.read(), late.signal);
      if (done) return decodeText(new Uint8Array(await new Blob(chunks).arrayBuffer()));
      chunks.push(value);
      bytes += value.length;
    }
    return tooLarge();
  } catch {
    return late.signal.aborted
      ? c.json({ error: `the body must come within ${bodyTimeoutMs} ms` }, 408)
      : c.json({ error: "the body was truncated" }, 400);
  } finally {
    clearTimeout(timer);
    reader.releaseLock(); // after cancel(), some servers would disconnect without responding
  }
}

/** An empty body is an empty object. */
function parse(text: string, fields: readonly string[]): Body {
  let body: unknown;
  try {
    body = text.trim() === "" ? {} : JSON.parse(text);
  } catch {
    // refused below
  }
  if (typeof body !== "object" || body === null || Array.isArray(body)) {
    throw new TypeError("the body must be an object in JSON");
  }
  const other = Object.keys(body).find((field) => !fields.includes(field));
  if (other === undefined) return body as Body;
  throw new TypeError(
    `there is no field ${shown(other)}: known are ${fields.join(", ") || "none"}`,
  );
}

function nameIn(body: Body, field: string): string {
  const name = body[field];
  if (typeof name === "string" && /^.{1,200}$/su.test(name)) return name;
  refuse(field, "the name of a member", name);
}

function subjectIn({ key, partition }: Body, { partitions }: ClusterAdmin): string | PartitionId {
  if (partition === undefined) {
    return typeof key === "string" ? key : refuse("key", "a string", key);
  }
  if (key !== undefined) refuse("key", "left out beside 'partition'", key);
  return parsePartition(
    typeof partition === "object" ? "" : String(partition),
    partitions.length,
  ) ??
    refuse("partition", `from 0 to ${partitions.length - 1}`, partition);
}

function refuse(field: string, rule: string, value: unknown): never {
  throw new TypeError(`'${field}' must be ${rule}: current value is ${shown(value)}`);
}
