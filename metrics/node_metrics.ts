/**
 * The metrics of one node, under the names that ckit gave them.
 *
 * @module
 */
import type { GossipCounter, GossipStats } from "../gossip/strategy.ts";
import { Durations, roundBoundsMs } from "../kit/pure/durations.ts";
import type { Peer, PeerState } from "../shard/peer.ts";
import { type GossipEvent, registerCounts } from "./_counts.ts";
import { FAILED_READS, FailedReads, failedReadsOf, type ReadFailed } from "./_failed_reads.ts";
import { registerKeyValues } from "./_key_value_metrics.ts";
import type { KeyValueSource } from "./_key_value_metrics.ts";
import { OwnRegistry } from "./_own_registry.ts";
import { type Destination, inSeconds, pulled, pulledHistogram } from "./_pulled.ts";
import type { Registry } from "./registry.ts";
import { registerTransport, type TransportReading } from "./_transport_metrics.ts";
import { viewHash } from "./view_hash.ts";
import { assertOptions } from "../kit/pure/arguments.ts";

/**
 * Options of {@link nodeMetrics}. Each scrape calls the functions, so they must be fast. If one
 * throws, only the metrics that depend on it are omitted.
 */
export interface NodeMetricsOptions {
  /** The registry, which can hold one node. The default is a new one. */
  readonly registry?: Registry;
  /** The node's name. */
  readonly name: string;
  /** The cluster's name, the label `cluster_name`. */
  readonly clusterName: string;
  /** The gossip protocol: `swim`, `scuttlebutt`. */
  readonly protocol?: string;
  /** The version of the gossip protocol on the wire, where it has one. */
  readonly protocolVersion?: number;
  /** The peers as this node sees them, itself included, sorted by name. */
  readonly peers: () => readonly Peer[];
  /** The statistics of the gossip core. */
  readonly gossip: () => GossipStats;
  /** The statistics of the transport, for the `cluster_transport_*` metrics. */
  readonly transport?: () => TransportReading;
  /** The statistics of a protocol with per-node keys, for its additional metrics. */
  readonly keyValues?: KeyValueSource;
  /** The number of peers with another sharder, for `cluster_node_sharder_mismatches`. */
  readonly sharderMismatches?: () => number;
  /** The number of observers, for `cluster_node_update_observers`. */
  readonly observers?: () => number;
  /**
   * Called once for each metric that cannot be read. Every failure counts in
   * `cluster_metrics_failed_reads_total`.
   *
   * @default {a warning in LogTape's category `["@ck/cluster"]`}
   */
  readonly readFailed?: ReadFailed;
  /**
   * Monotonic milliseconds, for durations.
   *
   * @default {performance.now}
   */
  readonly now?: () => number;
}

/** The metrics of one node. Frozen. */
export interface NodeMetrics {
  /** Holds the metrics; renders them with `await registry.metrics()`. */
  readonly registry: Registry;
  /** Increments a counter of the gossip core. Call it for each `counted` effect. */
  count(counter: GossipCounter, by?: number): void;
  /** Counts an event that has no {@link GossipCounter}. */
  event(event: GossipEvent, by?: number): void;
  /** Counts updates from other nodes that this node rebroadcasts. */
  broadcast(by?: number): void;
  /** Counts a refusal by its reason. */
  refused(reason: string): void;
  /** Records an event loop lag sample in milliseconds. Pass it as `onSample` to `eventLoopLag`. */
  observeLag(lagMs: number): void;
  /**
   * Starts timing an observer's update. Call the returned function when the observer has finished.
   */
  updateStarted(): () => void;
  /**
   * Starts timing a local state change. Call the returned function when the core reports `done`,
   * after the last retransmission. Do not call it if the change fails.
   */
  stateChangeStarted(): () => void;
  /** Unregisters the metrics. Later calls still succeed. Idempotent. */
  close(): void;
}

const STATES: readonly PeerState[] = ["viewer", "participant", "terminating"];

/** The default buckets of Prometheus's client libraries, ckit's among them. */
const DEFAULT_BUCKETS_MS = [5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000];

function registerNode(to: Destination, options: NodeMetricsOptions): void {
  const { name, clusterName, protocol = "", protocolVersion, peers, gossip, observers } = options;
  const cluster = { cluster_name: clusterName };
  pulled("gauge", "cluster_node_peers", {
    ...to,
    help: "Live peers in this node's view, including itself, by state",
    read: () =>
      STATES.map((state) => [
        { ...cluster, state },
        peers().filter((peer) => peer.state === state).length,
      ]),
  });
  pulled("gauge", "cluster_node_info", {
    ...to,
    help: "Always 1; the label is this node's state",
    read: () => [[{ ...cluster, state: peers().find((peer) => peer.self)?.state ?? "" }, 1]],
  });
  pulled("gauge", "cluster_node_name_info", {
    ...to,
    help: "Always 1; the labels name this node and its gossip protocol",
    read: () => [[{ ...cluster, node: name, protocol }, 1]],
  });
  pulled("gauge", "cluster_view_hash", {
    ...to,
    help: "Fingerprint of the peer list; nodes that see the same cluster agree on it",
    read: () => [[cluster, viewHash(peers())]],
  });
  pulled("gauge", "cluster_node_sharder_mismatches", {
    ...to,
    help: "Peers whose sharder places keys differently from this node's",
    read: () => [[cluster, options.sharderMismatches?.() ?? 0]],
  });
  pulled("gauge", "cluster_node_lamport_time", {
    ...to,
    help: "The Lamport clock of this node",
    read: () => gossip().lamportTime,
  });
  pulled("gauge", "cluster_node_gossip_health_score", {
    ...to,
    help: "Lifeguard local health score: 0 is healthy, higher is worse",
    read: () => [[cluster, gossip().healthScore]],
  });
  pulled("gauge", "cluster_node_gossip_alive_peers", {
    ...to,
    help: "Alive and suspect members, including this node",
    read: () => [[cluster, gossip().alive + gossip().suspect]],
  });
  pulled("gauge", "cluster_gossip_members", {
    ...to,
    help: "Members known to the gossip protocol, by liveness state",
    read: () => {
      const { alive, suspect, dead, left } = gossip();
      return Object.entries({ alive, suspect, dead, left })
        .map(([state, count]) => [{ ...cluster, state }, count]);
    },
  });
  pulled("gauge", "cluster_gossip_queued_broadcasts", {
    ...to,
    help: "Broadcasts queued for retransmission",
    read: () => [[cluster, gossip().queuedBroadcasts]],
  });
  if (protocolVersion !== undefined) {
    pulled("gauge", "cluster_node_gossip_proto_version", {
      ...to,
      help: "Version of the gossip protocol on the wire",
      read: () => [[cluster, protocolVersion]],
    });
  }
  if (observers !== undefined) {
    pulled("gauge", "cluster_node_update_observers", {
      ...to,
      help: "Observers of the peer list in this process",
      read: () => [[cluster, observers()]],
    });
  }
}

/**
 * Creates the metrics of one node. Metrics that ckit also has keep its names, labels and meanings,
 * so its dashboards and alerts work. `docs/reference/node-metrics.md` lists them all.
 *
 * Most values are read at scrape time. Counts, refusals, durations and lag are pushed.
 *
 * `cluster_gossip_propagation_seconds` is measured only at the origin, since updates carry no
 * timestamp. It runs from the state change to its last retransmission, by when every node should
 * have the update, though none confirms it.
 *
 * @throws {Error} When the registry already holds a node; it is then unchanged.
 *
 * @example Usage
 * ```ts
 * import { nodeMetrics } from "@ck/cluster/metrics";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const metrics = nodeMetrics({
 *   name: "a",
 *   clusterName: "prod",
 *   peers: () => [{ name: "a", addr: "10.0.0.1:80", self: true, state: "participant" }],
 *   gossip: () => ({
 *     lamportTime: 7, healthScore: 0, queuedBroadcasts: 0, alive: 1, suspect: 0, dead: 0, left: 0,
 *   }),
 * });
 * metrics.count("probe");
 * const text = await metrics.registry.metrics();
 * assertStringIncludes(text, 'cluster_node_peers{cluster_name="prod",state="participant"} 1');
 * assertStringIncludes(text, 'cluster_gossip_probes_total{cluster_name="prod"} 1');
 * ```
 */
export function nodeMetrics(options: NodeMetricsOptions): NodeMetrics {
  assertOptions("register a node's metrics", options, [
    "registry",
    "name",
    "clusterName",
    "protocol",
    "protocolVersion",
    "peers",
    "gossip",
    "transport",
    "keyValues",
    "sharderMismatches",
    "observers",
    "readFailed",
    "now",
  ]);
  const { registry = new OwnRegistry(), clusterName, transport, keyValues } = options;
  const { now = () => performance.now() } = options;
  if (registry.getSingleMetric("cluster_node_peers") !== undefined) {
    throw new Error(
      `Cannot register node ${options.name} as a registry holds one node: current value has one already`,
    );
  }
  // A separate registry first, so that a name conflict leaves the caller's unchanged.
  const own = new OwnRegistry();
  const cluster = { cluster_name: clusterName };
  const to: Destination = {
    registry: own,
    failures: new FailedReads(registry, options.readFailed),
  };
  registerNode(to, options);
  if (transport !== undefined) registerTransport(to, transport);
  if (keyValues !== undefined) registerKeyValues(to, clusterName, keyValues);
  const counts = registerCounts(to, clusterName);
  const timing = (name: string, help: string, bucketsMs: readonly number[]) => {
    let durations = new Durations(bucketsMs);
    pulledHistogram(name, {
      ...to,
      help,
      labels: cluster,
      read: () => inSeconds(durations.stats),
      reset: () => durations = new Durations(bucketsMs),
    });
    return (ms: number) => durations.add(ms);
  };
  const updated = timing(
    "cluster_node_update_duration_seconds",
    "Time an observer took to process a change of the peers",
    DEFAULT_BUCKETS_MS,
  );
  let updating = 0;
  pulled("gauge", "cluster_node_updating", {
    ...to,
    help: "1 while an observer processes a change of the peers",
    read: () => [[cluster, updating > 0 ? 1 : 0]],
  });
  const propagated = timing(
    "cluster_gossip_propagation_seconds",
    "Time from a local state change to its last retransmission",
    roundBoundsMs(50, 60_000),
  );
  const lagged = timing(
    "cluster_event_loop_lag_seconds",
    "Event loop lag, measured as the lateness of a timer",
    roundBoundsMs(1, 30_000),
  );

  const unregister = own.registerIn(registry, `node ${options.name}`);
  // Registered last, so that it includes the current scrape. If another component registered it,
  // that one owns it.
  let countsFailedReads = registry.getSingleMetric(FAILED_READS) === undefined;
  failedReadsOf(registry);

  const timed = (ended: (ms: number) => void) => {
    const start = now();
    let running = true;
    return () => {
      if (!running) return;
      running = false;
      ended(Math.max(0, now() - start));
    };
  };
  return Object.freeze<NodeMetrics>({
    registry,
    count: (counter, by = 1) => counts.count(counter, by),
    event: (event, by = 1) => counts.event(event, by),
    broadcast: (by = 1) => counts.broadcast(by),
    refused: (reason) => counts.refused(reason),
    observeLag: lagged,
    updateStarted() {
      updating += 1;
      return timed((ms) => {
        updating -= 1;
        updated(ms);
      });
    },
    stateChangeStarted: () => timed(propagated),
    close() {
      unregister();
      if (countsFailedReads) registry.removeSingleMetric(FAILED_READS);
      countsFailedReads = false;
    },
  });
}
