import { FailedReads } from "../../../../metrics/_failed_reads.ts";
import { OwnRegistry } from "../../../../metrics/_own_registry.ts";
import { pulled } from "../../../../metrics/_pulled.ts";
import type { MemberChannels } from "./member_channels.ts";

/** The metrics of one member's channels; all are read when scraped. */
export function metricsOf(channels: MemberChannels): OwnRegistry {
  const registry = new OwnRegistry();
  const failures = new FailedReads(registry, undefined);
  const add = (name: string, help: string, read: () => number) => {
    const kind = name.endsWith("_total") ? "counter" : "gauge";
    pulled(kind, `clusterkit_channels_${name}`, { registry, failures, help, read });
  };
  const { subscribers } = channels;
  const { totals } = subscribers;
  add("published_total", "Messages published on this member", () => channels.published);
  add("delivered_total", "Messages passed to listeners on this member", () => totals.delivered);
  add("gaps_total", "Times that a subscription may have missed messages", () => totals.gaps);
  add("subscriptions", "Subscriptions on this member", () => subscribers.size);
  add("backlog_bytes", "Messages that wait for busy listeners", () => subscribers.backlogs.bytes);
  return registry;
}
