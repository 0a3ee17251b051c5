/**
 * The JSON of the Go ClusterKit, with true values.
 *
 * @module
 */
import { confirmedController, confirmedView } from "../observe/confirmed.ts";
import { partitionName } from "../../coordination/placement/partition_id.ts";
import type { ClusterView, Member, Partition } from "../../coordination/view.ts";
import type { Observed } from "./http_context.ts";

/** Copies that each partition is to have, members allowing. */
export function wantedReplicas({ runtime, options }: Observed): number {
  const wishes = runtime()?.state.members.map(({ replicas }) => replicas) ?? [];
  return Math.max(0, ...wishes) || options.replicas;
}

/** The view from which numbers are reported; see {@link confirmedView}. */
export function countedView({ cluster, runtime }: Observed): ClusterView {
  const running = runtime();
  return running === undefined ? cluster : confirmedView(running);
}

/** What the Go clients read to find the leader of a key by themselves. */
export function clusterJson(observed: Observed): object {
  const { cluster: { members, partitions, version }, options, runtime } = observed;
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
        replication_factor: wantedReplicas(observed),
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

/** How many partitions each member has; `holders` says who counts. */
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
export function roleOf({ runtime }: Observed): string {
  const role = confirmedController(runtime())?.state ?? "unknown";
  return role[0]!.toUpperCase() + role.slice(1);
}

function summary(observed: Observed) {
  const { cluster, runtime, counts } = observed;
  return {
    epoch: cluster.version,
    node_count: cluster.members.length,
    partition_count: cluster.partitions.length,
    is_leader: confirmedController(runtime())?.self === true,
    raft_state: roleOf(observed),
    last_sync: new Date(counts.changedMs).toISOString(),
    uptime_seconds: Math.floor((performance.now() - counts.startedMs) / 1_000),
  };
}

/** `cluster.health`, and who says it. */
export function healthJson(observed: Observed): object {
  const { health, self: { name } } = observed.cluster;
  const facts = summary(observed);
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
export function metricsJson(observed: Observed): object {
  const answers = [...observed.counts.requests.values()].flatMap((byStatus) => [...byStatus]);
  const from = (least: number) =>
    answers.reduce((sum, [status, count]) => status >= least ? sum + count : sum, 0);
  return { ...summary(observed), request_count: from(0), error_count: from(400) };
}
