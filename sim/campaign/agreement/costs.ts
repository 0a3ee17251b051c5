/**
 * Measures the bytes that a cluster sends, in packets and streams, without transport headers.
 *
 * @module
 */
import type { Setting } from "../../charts/measure.ts";
import { ChangingCluster } from "./changes.ts";

/** Long enough for the push/pulls that follow a join to have backed off. */
const WARM_UP_MS = 240_000;
/** The time after a restart whose traffic still counts. */
const AFTERMATH_MS = 10_000;

/** Bytes per node and second while nothing changes. */
export function idleBytesPerSecond(setting: Setting): number {
  const world = new ChangingCluster(setting);
  world.advance(WARM_UP_MS);
  return bytesOf(world, () => world.advance(WARM_UP_MS)) / setting.nodes / (WARM_UP_MS / 1000);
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
