/**
 * The read-only routes.
 *
 * @module
 */
import type { Context } from "hono";
import {
  clusterJson,
  countedView,
  healthJson,
  nodeJson,
  partitionJson,
  perMember,
  roleOf,
} from "../member/monitoring/documents.ts";
import { confirmedController } from "../member/monitoring/confirmed.ts";
import type { MonitoringContext } from "../member/monitoring/monitoring_context.ts";

/** Handles one route. */
export type Read = (c: Context, context: MonitoringContext) => Response | Promise<Response>;

type Shown = (reasons: readonly string[]) => readonly string[];

const WITHHELD = "the reasons need the read-only token: see 'ck-cluster status'";

/** The routing view of the Go ClusterKit's clients, by path. It shows what `/v1/topology` does. */
export const ROUTING_READS: Readonly<Record<string, Read>> = {
  "/": document,
  "/cluster": document,
};

/** The probes by path. Only a caller that may read gets the reasons, which can name the application's data. */
export function probes(mayRead: (c: Context) => boolean): Readonly<Record<string, Read>> {
  const shown = (c: Context) => (reasons: readonly string[]) => mayRead(c) ? reasons : [WITHHELD];
  return {
    "/health": (c, context) => liveness(c, context, shown(c)),
    "/ready": (c, context) => ready(c, context, shown(c)),
  };
}

/** The other handlers by path. */
export const READS: Readonly<Record<string, Read>> = {
  "/health/detailed": (c, context) =>
    c.json(healthJson(context), context.cluster.health.status === "critical" ? 503 : 200),
  "/nodes": nodes,
  "/partitions": (c, { cluster: { partitions, version } }) =>
    tagged(c, version, () => ({
      epoch: version,
      partitions: partitions.map(partitionJson),
      count: partitions.length,
    })),
  "/partitions/stats": partitionStats,
  "/consensus/leader": consensusLeader,
  "/consensus/stats": consensusStats,
  "/where": where,
};

/** Parses a query parameter as a non-negative integer; `undefined` if it is invalid. */
export function wholeNumber(c: Context, name: string, byDefault: number): number | undefined {
  const text = c.req.query(name);
  if (text === undefined) return byDefault;
  return /^\d{1,16}$/.test(text) && Number.isSafeInteger(Number(text)) ? Number(text) : undefined;
}

/** The response before the member has a partition table, since clients would trust an empty one. */
export function notJoined(c: Context): Response {
  return c.json({ error: "this member has not joined a cluster yet" }, 503, { "retry-after": "1" });
}

function document(c: Context, context: MonitoringContext): Response {
  return tagged(c, context.cluster.version, () => clusterJson(context));
}

/** Equal tags mean equal bodies. Proxies that compress make tags weak. */
function tagged(c: Context, version: number, body: () => object): Response {
  if (version === 0) return notJoined(c);
  const etag = `"${version}"`;
  c.header("etag", etag);
  const isKnown = c.req.header("if-none-match")?.split(",")
    .some((tag) => [etag, `W/${etag}`, "*"].includes(tag.trim()));
  return isKnown ? c.body(null, 304) : c.json(body());
}

/** Independent of the other members, since a restart fixes no outage. */
function liveness(c: Context, { cluster, runtime }: MonitoringContext, shown: Shown): Response {
  const failure = runtime()?.failure;
  const message = failure === undefined ? "healthy" : shown([failure])[0];
  return c.json(
    { success: failure === undefined, message, epoch: cluster.version },
    failure === undefined ? 200 : 503,
  );
}

function ready(c: Context, context: MonitoringContext, shown: Shown): Response {
  const { health } = context.cluster;
  const { ready } = health;
  const reasons = ready ? [] : shown(health.reasons);
  const { members, partitions, version } = countedView(context);
  return c.json({
    epoch: version,
    ready,
    nodes: members.length,
    partitions: partitions.length,
    valid_partitions: partitions.filter(({ leader }) => leader !== undefined).length,
    ...(!ready && { message: reasons.join("; "), reasons }),
  }, ready ? 200 : 503);
}

function partitionStats(c: Context, context: MonitoringContext): Response {
  const view = countedView(context);
  return c.json({
    epoch: view.version,
    total_partitions: view.partitions.length,
    partitions_per_node: Object.fromEntries(perMember(view, ({ leader }) => [leader])),
    replicas_per_node: Object.fromEntries(
      perMember(view, ({ leader, replicas }) => replicas.filter((one) => one !== leader)),
    ),
  });
}

function nodes(c: Context, { cluster: { members, version } }: MonitoringContext): Response {
  const limit = wholeNumber(c, "limit", 50);
  const offset = wholeNumber(c, "offset", 0);
  if (limit === undefined || limit < 1 || limit > 1_000 || offset === undefined) {
    return c.json({ error: "'limit' must be from 1 to 1000, 'offset' 0 or more" }, 400);
  }
  const end = Math.min(offset + limit, members.length);
  return c.json({
    epoch: version,
    nodes: members.slice(offset, end).map(nodeJson),
    total: members.length,
    offset,
    limit,
    has_more: end < members.length,
    next_offset: end,
  });
}

function consensusLeader(c: Context, { cluster, runtime }: MonitoringContext): Response {
  const leader = confirmedController(runtime());
  if (leader === undefined) return c.json({ error: "there is no controller" }, 404);
  return c.json({
    epoch: cluster.version,
    leader_id: leader.name,
    leader_name: leader.name,
    leader_ip: leader.addr,
    term: leader.term,
    elected_at: new Date(leader.sinceMs).toISOString(),
  });
}

function consensusStats(c: Context, context: MonitoringContext): Response {
  const now = confirmedController(context.runtime());
  return c.json({
    epoch: context.cluster.version,
    state: roleOf(context),
    term: now?.term ?? null,
    last_log_index: now?.lastIndex ?? null,
    last_log_term: now?.lastTerm ?? null,
    commit_index: now?.commitIndex ?? null,
    applied_index: now?.appliedIndex ?? null,
    num_peers: now === undefined ? null : Math.max(0, now.voters - 1),
    leader: now?.name ?? "",
  });
}

function where(c: Context, { cluster }: MonitoringContext): Response {
  const key = c.req.query("key");
  if (key === undefined) return c.json({ error: "'key' must be given" }, 400);
  if (cluster.partitions.length === 0) return notJoined(c);
  const { id, leader, replicas } = cluster.partitions[cluster.partition(key)]!;
  return c.json({
    epoch: cluster.version,
    partition: id as number,
    leader: leader === undefined ? null : nodeJson(leader),
    replicas: replicas.map(nodeJson),
  });
}
