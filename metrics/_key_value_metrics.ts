/**
 * The metrics of a gossip protocol with per-node keys: Kite's six, and further ones.
 *
 * @module
 */
import type { ScuttlebuttStats } from "../gossip/scuttlebutt/mod.ts";
import { type Destination, inSeconds, pulled, pulledHistogram } from "./_pulled.ts";

/**
 * The statistics of a gossip protocol with per-node keys. Each scrape calls the functions several
 * times.
 */
export interface KeyValueSource {
  /** Its counts and gauges. */
  stats(): ScuttlebuttStats;
  /** The suspicion level of each peer that has not left, as `[name, φ]`. */
  phis(): readonly (readonly [name: string, phi: number])[];
}

type Direction = "inbound" | "outbound";

interface TotalOf {
  readonly help: string;
  readonly read: Readonly<Record<Direction, (stats: ScuttlebuttStats) => number>>;
}

const TOTALS: Readonly<Record<string, TotalOf>> = {
  connections: {
    help: "Stream exchanges (joins, syncs and leaves)",
    read: { inbound: (s) => s.streamsInbound, outbound: (s) => s.streamsOutbound },
  },
  stream_bytes: {
    help: "Bytes of stream exchanges",
    read: { inbound: (s) => s.streamBytesInbound, outbound: (s) => s.streamBytesOutbound },
  },
  packet_bytes: {
    help: "Bytes of packets",
    read: { inbound: (s) => s.packetBytesInbound, outbound: (s) => s.packetBytesOutbound },
  },
  digest_entries: {
    help: "Digest entries",
    read: { inbound: (s) => s.digestEntriesInbound, outbound: (s) => s.digestEntriesOutbound },
  },
  delta_entries: {
    help: "Key-value entries in deltas",
    read: { inbound: (s) => s.deltaEntriesInbound, outbound: (s) => s.deltaEntriesOutbound },
  },
};

type Row = readonly [
  kind: "counter" | "gauge",
  name: string,
  help: string,
  read: (stats: ScuttlebuttStats) => number,
];

const ROWS: readonly Row[] = [
  ["counter", "rounds_total", "Gossip rounds started by this node", (stats) => stats.rounds],
  [
    "counter",
    "compactions_total",
    "Times this node dropped its tombstones and republished its keys",
    (stats) => stats.compactions,
  ],
  [
    "counter",
    "stall_seconds_total",
    "Seconds excluded from failure detection because this process was paused",
    (stats) => stats.stalledMs / 1000,
  ],
  [
    "gauge",
    "digest_bytes",
    "Size of a full digest in bytes; one above the packet size is paginated",
    (stats) => stats.digestBytes,
  ],
  [
    "gauge",
    "digest_coverage",
    "Fraction of the nodes covered by one page of a peer's digest; failure detection slows in proportion",
    (stats) => stats.digestCoverage,
  ],
  ["gauge", "state_bytes", "Bytes of all keys of all nodes", (stats) => stats.stateBytes],
  [
    "gauge",
    "backlog_bytes",
    "Estimated bytes of updates that did not fit into packets since the last round",
    (stats) => stats.backlogBytes,
  ],
  ["gauge", "graves", "Tombstones of removed node generations", (stats) => stats.graves],
  [
    "gauge",
    "suspicion_max",
    "Longest time since a live peer's heartbeat, in mean heartbeat intervals; a peer above the threshold is marked down",
    (stats) => stats.worstSuspicion,
  ],
];

/** Registers them, all under `cluster_gossip_`. */
export function registerKeyValues(
  to: Destination,
  clusterName: string,
  source: KeyValueSource,
): void {
  const cluster = { cluster_name: clusterName };
  for (const [name, { help, read }] of Object.entries(TOTALS)) {
    for (const direction of ["inbound", "outbound"] as const) {
      pulled("counter", `cluster_gossip_${name}_${direction}_total`, {
        ...to,
        help: `${help}, ${direction}`,
        read: () => [[cluster, read[direction](source.stats())]],
      });
    }
  }
  for (const [kind, name, help, read] of ROWS) {
    pulled(kind, `cluster_gossip_${name}`, {
      ...to,
      help,
      read: () => [[cluster, read(source.stats())]],
    });
  }
  const byLabel = (
    name: string,
    help: string,
    label: string,
    read: (stats: ScuttlebuttStats) => Readonly<Record<string, number>>,
  ) =>
    pulled("counter", `cluster_gossip_${name}`, {
      ...to,
      help,
      read: () =>
        Object.entries(read(source.stats()))
          .map(([value, count]) => [{ ...cluster, [label]: value }, count]),
    });
  byLabel(
    "exchanges_total",
    "Finished outbound stream exchanges, by result",
    "result",
    (stats) => stats.exchanges,
  );
  byLabel("events_total", "Events delivered to watchers, by type", "type", (stats) => stats.events);
  pulledHistogram("cluster_gossip_heartbeat_gap_seconds", {
    ...to,
    help: "Interval between new heartbeats received for a peer",
    labels: cluster,
    read: () => inSeconds(source.stats().heartbeatGaps),
  });
  pulled("gauge", "cluster_gossip_entries", {
    ...to,
    help: "Stored entries of all nodes: live keys, tombstones and internal entries",
    read: () => {
      const { liveEntries, tombstones, internalEntries } = source.stats();
      return [
        [{ ...cluster, deleted: "false", internal: "false" }, liveEntries],
        [{ ...cluster, deleted: "true", internal: "false" }, tombstones],
        [{ ...cluster, deleted: "false", internal: "true" }, internalEntries],
      ];
    },
  });
  pulled("gauge", "cluster_gossip_phi", {
    ...to,
    help:
      "Phi accrual suspicion level of each peer: -log10 of the probability that its heartbeat is only late",
    read: () => source.phis().map(([node, phi]) => [{ ...cluster, node }, phi]),
  });
}
