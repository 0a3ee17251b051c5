/**
 * Measures dissemination time, failure detection time, false positives and traffic in small
 * simulated clusters.
 *
 * @module
 */
import type { GossipStrategy } from "../../gossip/strategy.ts";
import { ring } from "../../shard/ring.ts";
import { type Cluster, clusterOf } from "../cluster.ts";

/** The parameters of a measurement. */
export interface Setting {
  readonly strategy: GossipStrategy;
  readonly nodes: number;
  readonly seed: number;
  /** Fraction of packets dropped during the measurement. @default {0} */
  readonly loss?: number;
}

const CLUSTER_NAME = "sim";

/** Returns a converged cluster with empty broadcast queues. */
export function formed({ strategy, nodes, seed }: Setting): Cluster {
  const cluster = clusterOf({
    seed,
    strategy,
    algorithm: ring({ tokens: 1 }),
    latencyMs: [0.5, 5],
    rejoinIntervalMs: 60_000,
  });
  const { simulation } = cluster;
  const width = String(nodes - 1).length;
  for (let i = 0; i < nodes; i++) {
    const name = `n${String(i).padStart(width, "0")}`;
    const { index } = cluster.slot({ name, clusterName: CLUSTER_NAME });
    cluster.start(index).start(i === 0 ? [] : [cluster.slots[0]!.address]);
    simulation.run(simulation.now + 20_000);
  }
  const quiet = (): boolean => {
    for (const { stats } of cluster.alive()) if (stats.queuedBroadcasts > 0) return false;
    return cluster.converged();
  };
  for (let tries = 0; !quiet(); tries++) {
    if (tries === 600) {
      throw new Error(`${nodes} nodes did not converge: ${cluster.disagreement()}`);
    }
    simulation.run(simulation.now + 1_000_000);
  }
  return cluster;
}

function loseSome(cluster: Cluster, loss: number | undefined): void {
  if (loss !== undefined && loss > 0) cluster.network.conditions.begin({ loss });
}

/**
 * Measures the dissemination of `times` consecutive state changes. For each, returns the ascending
 * milliseconds until each peer received it, omitting peers that took over two minutes.
 */
export function spreadMs(
  setting: Setting,
  times: number,
): readonly (readonly number[])[] {
  const cluster = formed(setting);
  const { simulation } = cluster;
  loseSome(cluster, setting.loss);
  let [source, start] = [-1, 0];
  let received = new Map<number, number>();
  cluster.watch({
    viewed(proc, { peers }) {
      if (proc.slot === source || received.has(proc.slot)) return;
      const { name } = cluster.slots[source]!;
      if (!peers.some((peer) => peer.name === name && peer.state === "participant")) return;
      received.set(proc.slot, (simulation.now - start) / 1000);
    },
  });
  const all: (readonly number[])[] = [];
  for (let i = 0; i < times && i < setting.nodes; i++) {
    [source, start, received] = [i, simulation.now, new Map()];
    cluster.running(source)!.changeState("participant");
    simulation.run(start + 120_000_000, () => received.size === setting.nodes - 1);
    all.push([...received.values()]);
    simulation.run(simulation.now + 5_000_000);
  }
  return all;
}

/** Crashes a node and returns the ascending milliseconds until each peer removed it. */
export function detectionMs(setting: Setting): readonly number[] {
  const cluster = formed(setting);
  const { simulation } = cluster;
  const victim = setting.nodes >> 1;
  const { name } = cluster.slots[victim]!;
  const lost = new Map<number, number>();
  const start = simulation.now;
  loseSome(cluster, setting.loss);
  cluster.watch({
    viewed(proc, { peers }) {
      if (lost.has(proc.slot) || peers.some((peer) => peer.name === name)) return;
      lost.set(proc.slot, (simulation.now - start) / 1000);
    },
  });
  cluster.running(victim)!.crash();
  simulation.run(start + 600_000_000, () => lost.size === setting.nodes - 1);
  return [...lost.values()].sort((a, b) => a - b);
}

/**
 * Isolates a node and returns the milliseconds until it has removed all peers, or `Infinity` after
 * ten minutes.
 */
export function isolationMs(setting: Setting): number {
  const cluster = formed(setting);
  const { simulation } = cluster;
  const lone = setting.nodes >> 1;
  const start = simulation.now;
  cluster.network.conditions.begin({
    cut: true,
    covers: (from, to) => (from === lone) !== (to === lone),
  });
  const alone = (): boolean => cluster.running(lone)!.peers.length === 1;
  return simulation.run(start + 600_000_000, alone) ? (simulation.now - start) / 1000 : Infinity;
}

/** Measures false removals per node per hour under heavy packet loss, with no crashes. */
export function falsePositivesPerHour(setting: Setting & { readonly forMs: number }): number {
  const cluster = formed(setting);
  const { simulation } = cluster;
  let lost = 0;
  loseSome(cluster, setting.loss);
  cluster.watch({
    viewed(_proc, { before, peers }) {
      lost += Math.max(0, before.length - peers.length);
    },
  });
  simulation.run(simulation.now + setting.forMs * 1000);
  return lost / setting.nodes * 3_600_000 / setting.forMs;
}

/** Bytes per second sent by a node in an idle cluster. */
export interface Traffic {
  /** Probes, acknowledgements and gossip. */
  readonly packets: number;
  /** Full state exchanges. */
  readonly streams: number;
}

/** Measures the traffic over `forMs`, excluding transport headers. */
export function traffic(setting: Setting & { readonly forMs: number }): Traffic {
  const cluster = formed(setting);
  const { simulation } = cluster;
  let [packets, streams] = [0, 0];
  loseSome(cluster, setting.loss);
  cluster.watch({
    sent({ bytes }) {
      packets += bytes.length;
    },
    written({ bytes }) {
      streams += bytes.length;
    },
  });
  simulation.run(simulation.now + setting.forMs * 1000);
  const perSecond = 1000 / setting.forMs / setting.nodes;
  return { packets: packets * perSecond, streams: streams * perSecond };
}
