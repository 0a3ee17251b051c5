/**
 * Measures the bytes that a cluster sends, in packets and streams, without transport headers.
 *
 * @module
 */
import type { GossipContext, GossipStrategy } from "../../../gossip/strategy.ts";
import type { Setting } from "../../charts/measure.ts";
import { ChangingCluster } from "./changes.ts";

/** Long enough for the push/pulls that follow a join to have backed off. */
const WARM_UP_MS = 240_000;
/** The time after a restart whose traffic still counts. */
const AFTERMATH_MS = 10_000;

/** Bytes per node and second while nothing changes. */
export function idleBytesPerSecond(setting: Setting): number {
  return steadyBytesPerSecond(new ChangingCluster(setting));
}

/** Bytes per node and second after a node has joined whose `odd` strategy keeps its view wrong. */
export function disagreeingBytesPerSecond(setting: Setting, odd: GossipStrategy): number {
  const create = (context: GossipContext) =>
    (context.name === "odd" ? odd : setting.strategy).create(context);
  const strategy = { ...setting.strategy, create };
  const world = new ChangingCluster({ ...setting, strategy, nodes: setting.nodes - 1 });
  const { cluster } = world;
  start(world, cluster.slot({ name: "odd", clusterName: cluster.slots[0]!.clusterName }).index);
  return steadyBytesPerSecond(world);
}

/** Bytes while all nodes are killed, start again within a second, and become participants. */
export function restartBytes(setting: Setting): number {
  const world = new ChangingCluster(setting);
  const { cluster } = world;
  return bytesOf(world, () => {
    for (const process of [...cluster.alive()]) process.crash();
    for (const { index } of cluster.slots) {
      start(world, index);
      world.advance(1000 / setting.nodes);
    }
    world.advance(AFTERMATH_MS);
    world.agree();
  });
}

/** Bytes while each node in turn terminates, leaves and starts again, without waiting for others. */
export function rolloutBytes(setting: Setting): number {
  const world = new ChangingCluster(setting);
  const { cluster } = world;
  for (const process of cluster.alive()) process.changeState("participant");
  world.advance(AFTERMATH_MS);
  return bytesOf(world, () => {
    for (const { index } of cluster.slots) {
      const process = cluster.running(index)!;
      process.changeState("terminating", () => process.leave());
      world.advance(AFTERMATH_MS, () => process.phase === "ended");
      start(world, index);
      world.advance(500);
    }
    world.advance(AFTERMATH_MS);
    world.agree();
  });
}

function steadyBytesPerSecond(world: ChangingCluster): number {
  world.advance(WARM_UP_MS);
  const bytes = bytesOf(world, () => world.advance(WARM_UP_MS));
  return bytes / world.cluster.slots.length / (WARM_UP_MS / 1000);
}

function start({ cluster }: ChangingCluster, slot: number): void {
  const process = cluster.start(slot);
  process.start([]);
  process.changeState("participant");
}

function bytesOf({ cluster }: ChangingCluster, run: () => void): number {
  let total = 0;
  const count = ({ bytes }: { readonly bytes: Uint8Array }) => void (total += bytes.length);
  cluster.watch({ sent: count, written: count });
  run();
  return total;
}
