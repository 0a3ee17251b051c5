/**
 * The metrics of one member, under the names of the ClusterKits. All are read when scraped.
 *
 * @module
 */
import type { Registry } from "../../../../metrics/registry.ts";
import { missingMembers } from "../../../coordination/core/health/shortfall.ts";
import { downMembers } from "../confirmed.ts";
import type { Durations } from "../../../../kit/pure/durations.ts";
import { FailedReads } from "../../../../metrics/_failed_reads.ts";
import { OwnRegistry } from "../../../../metrics/_own_registry.ts";
import {
  inSeconds,
  pulled,
  pulledHistograms,
  type PulledOptions,
  type Sample,
} from "../../../../metrics/_pulled.ts";
import type { Member, Partition } from "../../../coordination/view.ts";
import { countedView, perMember, wantedReplicas } from "../documents.ts";
import type { MonitoringContext } from "../monitoring_context.ts";
import type { Labelled, MetricTables, Table } from "./metric_tables.ts";
import { storeMetrics } from "./store_metrics.ts";
import { persistenceMetrics } from "./persistence_metrics.ts";
import { OVERLOAD_PROBLEM } from "../overload.ts";

/** Makes the metrics of the member and its stores, in a registry of their own. */
export function clusterMetrics(context: MonitoringContext): OwnRegistry {
  const registry = new OwnRegistry();
  registerTables(registry, registry, [
    { gauges: gauges(context), counters: counters(context), histograms: histograms(context) },
    storeMetrics(context),
    persistenceMetrics(context),
  ]);
  return registry;
}

/** @param main The registry that counts failed reads. */
export function registerTables(
  registry: OwnRegistry,
  main: Registry,
  areas: readonly MetricTables[],
): void {
  const to = { registry, failures: new FailedReads(main, undefined) };
  for (const kind of ["gauge", "counter"] as const) {
    for (const [name, [help, read]] of areas.flatMap((area) => Object.entries(area[`${kind}s`]))) {
      pulled(kind, `clusterkit_${name}`, { ...to, help, read });
    }
  }
  for (
    const [name, [help, durations]] of areas.flatMap((area) => Object.entries(area.histograms))
  ) {
    const read = () =>
      durations().map(([labels, { stats }]) => [labels, inSeconds(stats)] as const);
    pulledHistograms(`clusterkit_${name}`, { ...to, help, read });
  }
}

function by<V>(label: string, values: Iterable<readonly [string, V]> = []): Labelled<V> {
  return [...values].map(([name, value]) => [{ [label]: name }, value]);
}

function gauges(context: MonitoringContext): Table<PulledOptions["read"]> {
  const { cluster, runtime, counts } = context;
  const members = (counted: (one: Member) => boolean) =>
    countedView(context).members.filter(counted).length;
  const partitions = (counted: (one: Partition) => boolean) =>
    countedView(context).partitions.filter(counted).length;
  const controller = () => runtime()?.strategy.controller;
  return {
    health_status: ["1 for the status that the cluster has, as this member sees it", () => {
      const now = cluster.health.status;
      return ["healthy", "degraded", "critical"].map((
        status,
      ) => [{ status }, Number(status === now)]);
    }],
    ready: ["Whether this member can take requests", () => Number(cluster.health.ready)],
    failure_tolerance: [
      "Members that can fail now without stopping the cluster or losing data",
      () => cluster.health.failureTolerance,
    ],
    has_majority: [
      "Whether this member can reach a quorum",
      () => Number(runtime()?.strategy.hasQuorum === true),
    ],
    nodes_total: ["Members", () => cluster.members.length],
    healthy_nodes: ["Members that are live", () => members(({ live }) => live)],
    members_down: ["Members that are down", () => runtime() ? downMembers(runtime()!).length : 0],
    members_missing: [
      "Members that were evicted, and not replaced or removed",
      () => runtime() ? missingMembers(runtime()!.state).length : 0,
    ],
    partitions_assigned: [
      "Partitions that a member holds",
      () => by("node_id", perMember(cluster, ({ replicas }) => replicas)),
    ],
    partitions_leader: [
      "Partitions that a member leads",
      () => by("node_id", perMember(countedView(context), ({ leader }) => [leader])),
    ],
    partitions_without_leader: [
      "Partitions without a leader",
      () => partitions(({ leader }) => leader === undefined),
    ],
    partitions_under_replicated: ["Partitions with too few replicas on live members", () => {
      const holders = runtime()?.state.members
        .filter(({ weight, isNew, leaving }) => weight > 0 && !isNew && leaving !== "permanently");
      const wanted = Math.min(wantedReplicas(context), holders?.length ?? 0);
      return partitions(({ replicas }) => replicas.filter(({ live }) => live).length < wanted);
    }],
    partitions_moving: [
      "Partitions with a replica being added to a live member",
      () => partitions(({ adding }) => adding?.live === true),
    ],
    overloaded: [
      "Whether handlers have been waiting for more than 250 ms for their turn",
      () => Number(runtime()?.monitor.hasProblem(OVERLOAD_PROBLEM) ?? false),
    ],
    hook_queue_length: ["Hooks that wait or run", () => runtime()?.assignments.waiting ?? 0],
    http_streams: ["Open streams of views and events", () => counts.streams],
    unencrypted_connections: [
      "Open connections to members and clients that neither the secret nor TLS encrypts",
      () => runtime()?.unencryptedConnections() ?? 0,
    ],
    epoch: ["Version of the view", () => cluster.version],
    raft_term: ["Term of the controller", () => controller()?.term],
    raft_commit_index: ["Last index committed", () => controller()?.commitIndex],
    raft_applied_index: ["Last index applied", () => controller()?.appliedIndex],
  };
}

function counters({ cluster, runtime, counts }: MonitoringContext): Table<PulledOptions["read"]> {
  return {
    rebalance_total: ["Rebalances that this member saw", () => counts.rebalances.stats.count],
    partition_migrations_total: ["Replicas that moved", () => counts.moved],
    partitions_lost_total: ["Partitions that lost all in-sync replicas", () => counts.lost],
    leader_changes_total: ["New leaders of partitions", () => counts.leaderChanges],
    health_check_failures_total: [
      "How often a member went down unexpectedly",
      () => cluster.members.map(({ name }) => [{ node_id: name }, counts.downs.get(name) ?? 0]),
    ],
    hook_errors_total: ["Calls of hooks that threw", () => by("hook", counts.hookErrors)],
    forwarded_requests_total: [
      "Calls of forward()",
      () => by("outcome", Object.entries(counts.forwarded)),
    ],
    http_requests_total: [
      "Responses of the API",
      () =>
        [...counts.requests].flatMap(([route, byStatus]) =>
          [...byStatus].map(([status, count]): Sample => [{ route, code: String(status) }, count])
        ),
    ],
    etcd_operations_total: [
      "Calls to etcd",
      () => operations(runtime, "etcd").map(([op, { stats }]) => [op, stats.count]),
    ],
    postgres_operations_total: [
      "Queries to PostgreSQL",
      () => operations(runtime, "postgres").map(([op, { stats }]) => [op, stats.count]),
    ],
  };
}

function histograms({ runtime, counts }: MonitoringContext): Table<() => Labelled<Durations>> {
  return {
    rebalance_duration_seconds: ["How long rebalances took", () => [[{}, counts.rebalances]]],
    hook_duration_seconds: ["How long hooks took", () => by("hook", counts.hookDurations)],
    etcd_operation_duration_seconds: [
      "How long calls to etcd took",
      () => operations(runtime, "etcd"),
    ],
    postgres_operation_duration_seconds: [
      "How long queries to PostgreSQL took",
      () => operations(runtime, "postgres"),
    ],
  };
}

/** Calls to the coordination service, if the member uses the named strategy. */
function operations(runtime: MonitoringContext["runtime"], strategy: string): Labelled<Durations> {
  const member = runtime();
  return member?.options.coordination.name === strategy ? by("op", member.strategy.operations) : [];
}
