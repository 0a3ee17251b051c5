/**
 * Clean restarts of members with disks, whose votes must outlast them.
 *
 * @module
 */
import type { Process } from "../process.ts";
import type { Fleet } from "./fleet.ts";

const FAILOVER_MS = 15_000;
/** Below the time after which a member misses its quorum, on the slowest network. */
const LAST_STOP_MS = 1_500;
const SETTLE_MS = 90_000;

/** Restarts one member during a failure, and then all members. The cluster must be healthy. */
export async function restart(fleet: Fleet): Promise<undefined> {
  const { world } = fleet;
  const voters = fleet.running.filter(({ strategy }) => strategy!.hasVote);
  if (world.disks === undefined || voters.length < 3) return;
  world.report("drill-restart");
  await restartDuringFailure(fleet, voters[world.int(voters.length)]!);
  await fleet.healthy(SETTLE_MS);
  await restartAll(fleet);
  await fleet.healthy(SETTLE_MS);
}

/** The controller's host fails while another member is closed. */
async function restartDuringFailure(fleet: Fleet, restarted: Process): Promise<void> {
  const { world } = fleet;
  await close(fleet, restarted, FAILOVER_MS);
  await fleet.wait(5_000 * world.random());
  const controller = fleet.running.find(({ strategy }) => strategy!.controller?.self);
  if (controller === undefined) throw new Error(`${restarted.name} has left no controller`);
  fleet.crash([controller]);
  world.start(restarted);
  await fleet.within(FAILOVER_MS, () => {
    const { ready, reasons } = world.living.get(restarted.addr)!.cluster.health;
    return ready ? undefined : `a restart and one failure have cost the majority: ${reasons}`;
  });
  // A member without weight holds no replica, and writes rightly wait for a second one.
  const holders = fleet.running.filter(({ weight }) => weight > 0).length;
  const { partitions } = world.living.get(restarted.addr)!.state!;
  const canWrite = partitions.every(({ minInSync = 1 }) => holders >= minInSync);
  if (!canWrite) world.start(controller);
  await fleet.checkService(restarted, FAILOVER_MS);
  if (canWrite) world.start(controller);
}

async function restartAll(fleet: Fleet): Promise<void> {
  const { world, running: all } = fleet;
  while (fleet.running.length > 0) {
    const { running } = fleet;
    const timeoutMs = running.length === 1 ? LAST_STOP_MS : FAILOVER_MS;
    await close(fleet, running[world.int(running.length)]!, timeoutMs);
  }
  for (const slot of all) world.start(slot);
  await fleet.ready(all);
  await fleet.checkService(all[0]!, FAILOVER_MS);
}

function close(fleet: Fleet, process: Process, timeoutMs: number): Promise<void> {
  const { world } = fleet;
  world.report(`closes ${process.name}`);
  world.end(process, "close");
  return fleet.within(
    timeoutMs,
    () => world.living.has(process.addr) ? `${process.name} has not closed` : undefined,
  );
}
