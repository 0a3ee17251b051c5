/**
 * JSON documents in the format of the Go ClusterKit.
 *
 * @module
 */
import { confirmedController, confirmedView } from "../monitoring/confirmed.ts";
import { partitionName } from "../../coordination/placement/partition_id.ts";
import type { ClusterView, Member, Partition } from "../../coordination/view.ts";
import type { MonitoringContext } from "./monitoring_context.ts";

/** The replication factor. */
export function wantedReplicas({ runtime, options }: MonitoringContext): number {
  const configured = runtime()?.state.members.map(({ replicas }) => replicas) ?? [];
  return Math.max(0, ...configured) || options.replicas;
}

/** The view from which numbers are reported; see {@link confirmedView}. */
export function countedView({ cluster, runtime }: MonitoringContext): ClusterView {
  const running = runtime();
  return running === undefined ? cluster : confirmedView(running);
}

/** What the Go clients read to find the leader of a key by themselves. */
export function clusterJson(context: MonitoringContext): object {
  const { cluster: { members, partitions, version }, options, runtime } = context;
  const hash = runtime()?.state.hash || (options.hash ?? "xxh64");
  return {
    epoch: version,
    cluster: {
      id: options.clusterName,
      name: options.clusterName,
      nodes: members.map(nodeJson),
      partition_map: {
        partitions: Object.fromEntries(
          partitions.map((one) => [partitionName(one.id), partitionJson(one)]),
        ),
      },
      config: {
        cluster_name: options.clusterName,
        partition_count: partitions.length,
        replication_factor: wantedReplicas(context),
      },
    },
    hash_config: {
      algorithm: hash,
      encoding: hash === "md5" ? "big_endian_uint32" : "uint64",
      modulo: partitions.length,
      format: "partition-%d",
    },
  };
}

/** A member. `ip` has the port, too: the Go clients dial it as it is. */
export function nodeJson({ name, addr, live, services, metadata, zone, weight }: Member): object {
  return {
    id: name,
    name,
    ip: addr,
    port: Number(addr.slice(addr.lastIndexOf(":") + 1)),
    status: live ? "active" : "down",
    services,
    metadata,
    zone,
    weight,
  };
}

/** A partition. Its replicas are without the leader. */
export function partitionJson({ id, leader, replicas }: Partition): object {
  return {
    id: partitionName(id),
    primary_node: leader?.name ?? "",
    replica_nodes: replicas.filter((one) => one !== leader).map(({ name }) => name),
  };
}

/** How many partitions each member has; `holders` selects the members to count. */
export function perMember(
  { members, partitions }: ClusterView,
  holders: (partition: Partition) => readonly (Member | undefined)[],
): Map<string, number> {
  const counts = new Map(members.map(({ name }) => [name, 0]));
  for (const member of partitions.flatMap(holders)) {
    if (member !== undefined) counts.set(member.name, (counts.get(member.name) ?? 0) + 1);
  }
  return counts;
}

/** The role of this member, spelt as in Go: `Leader`, `Follower`. */
export function roleOf({ runtime }: MonitoringContext): string {
  const role = confirmedController(runtime())?.state ?? "unknown";
  return role[0]!.toUpperCase() + role.slice(1);
}

function summary(context: MonitoringContext) {
  const { cluster, runtime, counts } = context;
  return {
    epoch: cluster.version,
    node_count: cluster.members.length,
    partition_count: cluster.partitions.length,
    is_leader: confirmedController(runtime())?.self === true,
    raft_state: roleOf(context),
    last_sync: new Date(counts.changedMs).toISOString(),
    uptime_seconds: Math.floor((performance.now() - counts.startedMs) / 1_000),
  };
}

/** `cluster.health`, with the reporting member's identity. */
export function healthJson(context: MonitoringContext): object {
  const { health, self: { name } } = context.cluster;
  const facts = summary(context);
  return {
    healthy: health.status === "healthy",
    ...health,
    node_id: name,
    node_name: name,
    ...facts,
    uptime: `${facts.uptime_seconds}s`,
  };
}

/** The few metrics that the Go ClusterKit has. */
export function metricsJson(context: MonitoringContext): object {
  const responses = [...context.counts.requests.values()].flatMap((byStatus) => [...byStatus]);
  const from = (min: number) =>
    responses.reduce((sum, [status, count]) => status >= min ? sum + count : sum, 0);
  return { ...summary(context), request_count: from(0), error_count: from(400) };
}
