/**
 * The operations that the HTTP API and the command line share.
 *
 * @module
 */
import { shown } from "../../../kit/pure/words.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { parsePartition, type PartitionId } from "../../coordination/placement/partition_id.ts";
import type { ClusterAdmin } from "../cluster_access.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import { entriesOf } from "../service.ts";

const POLICY_TYPES = ["store", "lists", "sets", "queue"] as const;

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
    fields: ["member", "force"],
    run(cluster, body, signal) {
      const { force = false } = body;
      if (typeof force !== "boolean") refuseField("force", "true or false", force);
      return cluster.remove(nameIn(body, "member"), { force, signal });
    },
  },
  "/transfer": {
    fields: ["key", "partition", "to"],
    run: (cluster, body, signal) =>
      cluster.transferLeadership(subjectIn(body, cluster), nameIn(body, "to"), { signal }),
  },
  "/rebalance": {
    fields: ["dryRun"],
    async run(cluster, { dryRun = false }, signal) {
      if (typeof dryRun !== "boolean") refuseField("dryRun", "true or false", dryRun);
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
      if (typeof forMs !== "number") refuseField("forMs", "a number", forMs);
      return cluster.pauseRebalancing(forMs, { signal });
    },
  },
  .../* @__PURE__ */ ofService("/pause-queue", ["queue", "paused"]),
  .../* @__PURE__ */ ofService("/failed-tasks", ["queue"]),
  .../* @__PURE__ */ ofService("/retry-task", ["queue", "id", "key"]),
  "/policies": { fields: [], run: (_, __, ___, runtime) => runtime!.policies.list() },
  "/drop-policy": {
    fields: POLICY_TYPES,
    run(_, body, __, runtime) {
      const given = POLICY_TYPES.filter((type) => body[type] !== undefined);
      const type = given.pop() ?? "store", name = body[type], [surplus] = given;
      if (surplus !== undefined) refuseField(surplus, `left out beside '${type}'`, body[surplus]);
      if (typeof name !== "string") {
        refuseField(type, `the name of ${type.endsWith("s") ? type : `a ${type}`}`, name);
      }
      return runtime!.policies.drop(type, name);
    },
  },
  "/recover": { fields: [], run: (cluster, _, signal) => cluster.recover({ signal }) },
};

/** Routes are mounted before a member starts and loads its services, so their paths are listed here. */
function ofService(path: string, fields: readonly string[]): Record<string, AdminOperation> {
  // Without a runtime there is no majority, which was refused before.
  const run: AdminOperation["run"] = (_, body, signal, runtime) =>
    entriesOf(runtime!.services, ({ admin }) => admin).get(path)!(body, {
      runtime: runtime!,
      signal,
    });
  return { [path]: { fields, run } };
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
  refuseField(field, "the name of a member", name);
}

function subjectIn({ key, partition }: Body, { partitions }: ClusterAdmin): string | PartitionId {
  if (partition === undefined) {
    return typeof key === "string" ? key : refuseField("key", "a string", key);
  }
  if (key !== undefined) refuseField("key", "left out beside 'partition'", key);
  return parsePartition(
    typeof partition === "object" ? "" : String(partition),
    partitions.length,
  ) ??
    refuseField("partition", `from 0 to ${partitions.length - 1}`, partition);
}

export function refuseField(field: string, rule: string, value: unknown): never {
  throw new TypeError(`'${field}' must be ${rule}: current value is ${shown(value)}`);
}
