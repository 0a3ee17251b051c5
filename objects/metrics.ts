import { FailedReads } from "../metrics/_failed_reads.ts";
import { OwnRegistry } from "../metrics/_own_registry.ts";
import { pulled, type PulledOptions, type Sample } from "../metrics/_pulled.ts";
import type { Host } from "./host.ts";

function busiest(samples: Sample[]): readonly Sample[] {
  return samples.sort(([, a], [, b]) => b - a).slice(0, 10);
}

/** The metrics of one member's objects; all are read when scraped. */
export function metricsOf({ gate, owner }: Host): OwnRegistry {
  const registry = new OwnRegistry();
  const failures = new FailedReads(registry, undefined);
  const add = (name: string, help: string, read: PulledOptions["read"]) => {
    const kind = name.endsWith("_total") ? "counter" : "gauge";
    pulled(kind, `clusterkit_objects_${name}`, { registry, failures, help, read });
  };
  const populations = () => [...owner.populations.values()];
  const live = () => populations().reduce((sum, { live }) => sum + live, 0);
  const byKind = () =>
    busiest(populations().map(({ kind, events }) => [{ kind: kind.name }, events]));
  const byReason = () =>
    Object.entries(gate.failures.counts).map(([reason, count]): Sample => [{ reason }, count]);
  const byKey = () => {
    if (!populations().some(({ kind }) => kind.keysInMetrics)) return [];
    return busiest(
      [...owner.reigns.values()].flatMap(({ lives }) => lives)
        .filter(({ population }) => population.kind.keysInMetrics)
        .map(({ slot: { kind, key }, events }) => [{ kind, key }, events]),
    );
  };
  add("live", "Objects in the memory of this member", live);
  add("sockets", "WebSockets whose gate is this member", () => gate.sockets.size);
  add("waiting", "Requests that wait here for an owner", () => gate.waiting);
  add("moves_total", "Partitions handed on with live objects", () => owner.counts.moves);
  add("refused_writes_total", "Changes that were not saved", () => owner.counts.refusedWrites);
  add("failed_total", "Requests of this gate that no object answered", byReason);
  add("events_total", "Calls, requests, messages and alarms of the ten busiest kinds", byKind);
  add("key_events", "Events of the ten busiest live objects since each started", byKey);
  return registry;
}
