import { FailedReads } from "../../../metrics/_failed_reads.ts";
import { OwnRegistry } from "../../../metrics/_own_registry.ts";
import { pulled, type PulledOptions, type Sample } from "../../../metrics/_pulled.ts";
import type { Host } from "./host.ts";
import type { AlarmQueue } from "./owner/alarm_queue.ts";

function busiest(samples: Sample[]): readonly Sample[] {
  return samples.sort(([, a], [, b]) => b - a).slice(0, 10);
}

/** The metrics of one member's objects; all are read when scraped. */
export function metricsOf({ gateway, owner }: Host): OwnRegistry {
  const registry = new OwnRegistry();
  const failures = new FailedReads(registry, undefined);
  const add = (name: string, help: string, read: PulledOptions["read"]) => {
    const kind = name.endsWith("_total") ? "counter" : "gauge";
    pulled(kind, `clusterkit_objects_${name}`, { registry, failures, help, read });
  };
  const { counts } = owner.services;
  const pools = () => [...owner.pools.values()];
  const live = () => pools().reduce((sum, { live }) => sum + live, 0);
  const byKind = () => busiest(pools().map(({ kind, events }) => [{ kind: kind.name }, events]));
  const byReason = () =>
    Object.entries(gateway.failures.counts).map(([reason, count]): Sample => [{ reason }, count]);
  const byKey = () => {
    if (!pools().some(({ kind }) => kind.keysInMetrics)) return [];
    return busiest(
      [...owner.ownedPartitions.values()].flatMap(({ slots }) => slots)
        .filter(({ kind, activation }) => activation && owner.pools.get(kind)!.kind.keysInMetrics)
        .map(({ kind, key, activation }) => [{ kind, key }, activation!.events]),
    );
  };
  const ofAlarms = (read: (queue: AlarmQueue) => number) => () =>
    busiest([...owner.alarmQueues.values()].map((queue) => [{ kind: queue.kind }, read(queue)]));
  add("live", "Objects in the memory of this member", live);
  add("sockets", "WebSockets whose gateway is this member", () => gateway.sockets.size);
  add("waiting", "Requests that wait here for an owner", () => gateway.waiting);
  add("moves_total", "Partitions handed off with active objects", () => counts.moves);
  add(
    "refused_writes_total",
    "Writes that were rejected or not committed",
    () => counts.failedWrites,
  );
  add("failed_total", "Requests at this gateway that got no response from an object", byReason);
  add("events_total", "Calls, requests, messages and alarms of the ten busiest kinds", byKind);
  add("key_events", "Events of the ten busiest live objects since each started", byKey);
  add("alarms_running", "Alarms that count toward alarmConcurrency", ofAlarms((q) => q.running));
  add("alarms_waiting", "Due alarms that wait for their turn", ofAlarms((q) => q.waiting));
  add(
    "alarm_delay_seconds",
    "How long the first waiting alarm has been due",
    ofAlarms(({ delayMs }) => delayMs / 1_000),
  );
  return registry;
}
