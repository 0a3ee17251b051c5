import type { GossipStrategy } from "../../gossip/strategy.ts";
import { ring } from "../../shard/ring.ts";
import { clusterOf } from "../cluster.ts";
import { ViolationError } from "../violation.ts";

/** Options of {@link churn}. */
export interface ChurnOptions {
  readonly seed: number;
  /** The protocol. */
  readonly strategy: GossipStrategy;
  /** Concurrent nodes, at least 4. Half of them run throughout and accumulate state. */
  readonly nodes: number;
  /** Total number of distinct node names. */
  readonly names: number;
  /** Virtual time between replacements, which alternate between a leave and a crash. */
  readonly everyMs: number;
}

/** Peak values during the first tenth of a {@link churn} run, and during the rest. */
export interface ChurnResult {
  /** Maximum records on one node. */
  readonly records: readonly [number, number];
  /** Maximum size of a push/pull. */
  readonly bytes: readonly [number, number];
  /** Maximum queued broadcasts on one node. */
  readonly broadcasts: readonly [number, number];
  /** Total number of events. */
  readonly events: number;
}

/**
 * Cycles many node names through a small cluster. State and message sizes must depend on the churn
 * rate, not on the total number of names.
 *
 * @throws {ViolationError} When a peak exceeds that of the first tenth by over 50 % and 8.
 */
export function churn(options: ChurnOptions): ChurnResult {
  const { seed, strategy, nodes, names, everyMs } = options;
  const cluster = clusterOf({
    seed,
    strategy,
    algorithm: ring({ tokens: 1 }),
    latencyMs: [0.2, 2],
    rejoinIntervalMs: 60_000,
  });
  const { simulation } = cluster;
  let half: 0 | 1 = 0;
  const records: [number, number] = [0, 0];
  const bytes: [number, number] = [0, 0];
  const broadcasts: [number, number] = [0, 0];
  cluster.watch({
    written(message) {
      bytes[half] = Math.max(bytes[half], message.bytes.length);
    },
  });
  const staying = nodes >> 1;
  let named = 0;
  const boot = (index: number): void => {
    cluster.start(index, { address: "new" }).start(cluster.discover(index).slice(0, 3));
  };
  const fresh = (): string => `name${String(named++).padStart(6, "0")}`;
  for (let i = 0; i < nodes; i++) {
    boot(cluster.slot({ name: fresh(), clusterName: "sim" }).index);
    simulation.run(simulation.now + 50_000);
  }
  while (named < names) {
    const slot = cluster.slots[staying + named % (nodes - staying)]!;
    if (named % 2 === 0) slot.process?.leave();
    else slot.process?.crash();
    simulation.run(simulation.now + everyMs * 1000);
    slot.process?.crash();
    slot.name = fresh();
    boot(slot.index);
    if (named * 10 > names) half = 1;
    for (const { stats } of cluster.alive()) {
      const { alive, suspect, dead, left, queuedBroadcasts } = stats;
      records[half] = Math.max(records[half], alive + suspect + dead + left);
      broadcasts[half] = Math.max(broadcasts[half], queuedBroadcasts);
    }
  }
  for (const [what, [first, last]] of Object.entries({ records, bytes, broadcasts })) {
    if (last <= first * 1.5 + 8) continue;
    throw new ViolationError(
      "bounded",
      `${what} grew from ${first} to ${last} over ${names} names`,
    );
  }
  return { records, bytes, broadcasts, events: simulation.events };
}
