/**
 * The metrics of a member's stores and memory. The `store` label takes the bounded names of
 * `StoreStats`. Only the series of lists and sets have the label `collection`.
 *
 * @module
 */
import type { Sample } from "../../../../metrics/_pulled.ts";
import { isCollectionKey, parseStoreName, storeNamespace } from "../../../store/core/keys.ts";
import type { DataPlane } from "../../../store/server/data_plane.ts";
import type { CallStats, StoreCounters } from "../../../store/stats.ts";
import type { Table } from "../../../store/table/table.ts";
import type { MonitoringContext } from "../monitoring_context.ts";
import type { Labelled, MetricTables } from "./metric_tables.ts";

export function storeMetrics({ runtime }: MonitoringContext): MetricTables {
  const stores = () => [...runtime()?.data.stats.all ?? []];
  const byStore = (read: (counters: StoreCounters) => number) => () =>
    stores().filter(([store]) => !isCollectionKey(store))
      .map(([store, counters]): Sample => [{ store }, read(counters)]);
  const calls = (): Labelled<CallStats> =>
    stores().flatMap(([store, { reads, writes }]) => [
      [{ ...labelsOf(store), op: "read" }, reads],
      [{ ...labelsOf(store), op: "write" }, writes],
    ]);
  const ofData = <T>(read: (data: DataPlane) => T) => () => {
    const data = runtime()?.data;
    return data && read(data);
  };
  return {
    gauges: {
      store_entries: [
        "Entries of a store in the partitions that this member leads",
        ofData((data) => sumOfTables(data, ({ size }, isLed) => isLed ? size : 0)),
      ],
      store_bytes: [
        "Memory of a store's replicas on this member",
        ofData((data) => sumOfTables(data, ({ bytes }) => bytes)),
      ],
      store_limit_bytes: ["The maxBytes of a store that does not evict", ofData(limits)],
      data_bytes: [
        "Memory of all stores, objects, jobs and queues on this member",
        ofData(({ replicas }) => replicas.usage.dataBytes),
      ],
      data_pinned_bytes: [
        "The part of the data that eviction cannot free",
        ofData(({ replicas }) => replicas.usage.pinnedBytes),
      ],
      data_budget_bytes: [
        "The memory budget of this member",
        ofData(({ replicas: { maxBytes } }) => maxBytes < Infinity ? maxBytes : undefined),
      ],
      clock_skew_seconds: [
        "How far this member's clock is ahead of most members', or 0 within 5 s",
        ofData(({ clockSkewMs }) => clockSkewMs / 1_000),
      ],
    },
    counters: {
      store_calls_total: [
        "Calls to a store on this member",
        () => calls().map(([labels, { count }]) => [labels, count]),
      ],
      store_failures_total: [
        "Calls to a store that failed with a ClusterError",
        () =>
          calls().flatMap(([labels, { failures }]) =>
            [...failures].map(([reason, count]): Sample => [{ ...labels, reason }, count])
          ),
      ],
      store_hits_total: ["Reads that found a value", byStore(({ hits }) => hits)],
      store_local_reads_total: [
        "Reads that this member served from its own replicas",
        byStore(({ localReads }) => localReads),
      ],
      store_evictions_total: [
        "Entries that this member evicted as their leader",
        byStore(({ evictions }) => evictions),
      ],
    },
    histograms: {
      store_call_duration_seconds: [
        "How long calls to a store took, sampled",
        () =>
          calls().flatMap(([labels, { count, latency }]) => count > 0 ? [[labels, latency]] : []),
      ],
    },
  };
}

function labelsOf(store: string): Sample[0] {
  const { type, name } = parseStoreName(store);
  return type === "store" ? { store } : { store: name, collection: type };
}

function sumOfTables(data: DataPlane, read: (table: Table, isLed: boolean) => number): Sample[] {
  const sums = new Map<StoreCounters | undefined, number>();
  for (const [partition, { replica }] of data.replicas.all) {
    const isLed = data.leading(partition) !== undefined;
    for (const table of replica.entries.tables.values()) {
      const counters = data.stats.ofNamespace(table.prefix);
      sums.set(counters, (sums.get(counters) ?? 0) + read(table, isLed));
    }
  }
  return [...data.stats.all].map(([store, counters]) => [labelsOf(store), sums.get(counters) ?? 0]);
}

/** A cache is at its limit by design. */
function limits({ stats, budget, replicas }: DataPlane): Sample[] {
  return [...stats.all.keys()].flatMap((store) => {
    const namespace = storeNamespace(store);
    const limit = budget.storeLimits.get(namespace);
    return limit === undefined || replicas.usage.isEvictable(namespace)
      ? []
      : [[labelsOf(store), limit]];
  });
}
