/**
 * The counters of a gossip core, as metrics.
 *
 * @module
 */
import type { GossipCounter } from "../gossip/strategy.ts";
import { type Destination, pulled } from "./_pulled.ts";

/** The values of the label `event` of `cluster_node_gossip_received_events_total`. */
export type GossipEvent =
  | "state_change_message"
  | "unknown_message"
  | "get_local_state"
  | "merge_remote_state"
  | "node_join"
  | "node_leave"
  | "node_update"
  | "node_conflict";

/** The cores choose the refusal reasons. This bound keeps a bug there from growing the registry. */
const maxReasons = 64;

type Mapped =
  | { readonly event: GossipEvent }
  | { readonly broadcast: true }
  | { readonly name: string; readonly help: string };

const COUNTERS: Readonly<Record<GossipCounter, Mapped>> = {
  eventNodeJoin: { event: "node_join" },
  eventNodeLeave: { event: "node_leave" },
  eventNodeUpdate: { event: "node_update" },
  eventNodeConflict: { event: "node_conflict" },
  eventStateMessage: { event: "state_change_message" },
  eventRemoteState: { event: "merge_remote_state" },
  eventLocalState: { event: "get_local_state" },
  eventUnknownMessage: { event: "unknown_message" },
  broadcast: { broadcast: true },
  probe: { name: "probes", help: "Probes started by this node" },
  probeFailed: {
    name: "probes_failed",
    help: "Probes without a direct or indirect acknowledgement",
  },
  nack: { name: "nacks", help: "Negative acknowledgements of indirect probes" },
  refutation: {
    name: "refutations",
    help: "Times this node refuted a report that it is suspect or dead",
  },
  suspicion: { name: "suspicions", help: "Peers that this node began to suspect" },
  lateTimer: {
    name: "late_timers",
    help: "Timers that fired so late that failure detection was postponed",
  },
};

/** The push side of the gossip metrics. */
export interface Counts {
  count(counter: GossipCounter, by: number): void;
  event(event: GossipEvent, by: number): void;
  broadcast(by: number): void;
  refused(reason: string): void;
}

/** Registers the counters; each of them starts at 0, so that its first increase shows in a rate. */
export function registerCounts(to: Destination, clusterName: string): Counts {
  const cluster = { cluster_name: clusterName };
  const counter = (name: string, help: string, label?: string): Adding => {
    const counts = new Map<string, number>();
    pulled("counter", name, {
      ...to,
      help,
      reset: () => counts.clear(),
      read: () =>
        [...counts].map(([value, count]) => [
          label === undefined ? cluster : { ...cluster, [label]: value },
          count,
        ]),
    });
    return (by, value = "") => {
      if (!(by >= 0 && by < Infinity)) {
        throw new RangeError(`Cannot count as 'by' must be at least 0: current value is ${by}`);
      }
      counts.set(value, (counts.get(value) ?? 0) + by);
    };
  };
  const events = counter(
    "cluster_node_gossip_received_events_total",
    "Gossip events received by this node",
    "event",
  );
  const broadcasts = counter(
    "cluster_node_gossip_broadcasts_total",
    "Updates from other nodes that this node rebroadcast",
    "event",
  );
  const refusals = counter(
    "cluster_gossip_refused_total",
    "Rejected peer messages and failed local operations, by reason",
    "reason",
  );
  const broadcast = (by: number) => broadcasts(by, "state_change_message");
  const event = (name: GossipEvent, by: number) => events(by, name);
  const adding = new Map<string, (by: number) => void>();
  for (const [key, mapped] of Object.entries(COUNTERS)) {
    const add = "event" in mapped
      ? (by: number) => event(mapped.event, by)
      : "broadcast" in mapped
      ? broadcast
      : counter(`cluster_gossip_${mapped.name}_total`, mapped.help);
    add(0);
    adding.set(key, add);
  }
  const reasons = new Set<string>();
  return {
    event,
    count: (counter, by) => adding.get(counter)?.(by),
    broadcast,
    refused(reason) {
      if (reasons.size < maxReasons) reasons.add(reason);
      refusals(1, reasons.has(reason) ? reason : "other");
    },
  };
}

/** Increments a counter, for one value of its label if it has one. */
type Adding = (by: number, value?: string) => void;
