import { HEARTBEAT_MS } from "../../cluster/thread/protocol.ts";
import { canElect } from "./bootstraps.ts";
import { TARGETED_FAULTS, type WeightedFault } from "./targeted_faults.ts";
import type { Process } from "./process.ts";
import { TIMES } from "./process.ts";
import type { ClusterWorld } from "./world.ts";

const FAULTS: readonly WeightedFault[] = [
  ...TARGETED_FAULTS,
  [12, (world, process) => {
    world.report(`kills ${process.name}`);
    world.kill(process);
  }],
  [6, (world, process) => {
    if (!process.closing && process.sim.awake) world.report(`closes ${process.name}`);
    world.end(process, "close");
  }],
  [3, (world, process) => {
    if (!process.closing && process.sim.awake) world.report(`leaves ${process.name}`);
    world.end(process, "leave");
  }],
  [12, (world, process) => {
    const isLong = world.chance(0.15);
    const ms = isLong
      ? TIMES.evictAfterMs * (1 + 2 * world.random())
      : world.random() ** 2 * TIMES.evictAfterMs;
    // An engine shows its application a step of the wall clock only at its next heartbeat.
    const isStepUnseen = world.time.nowMs - (process.clockSetBackMs ?? -Infinity) <= HEARTBEAT_MS;
    const suspended = world.chance(0.3) && !isStepUnseen;
    const how = `${isLong ? " long" : ""}${suspended ? " suspended" : ""}`;
    world.report(`pauses ${process.name} for ${ms.toFixed(0)}${how}`);
    world.pause(process, ms, suspended);
    if (world.chance(0.1)) world.isolate(process); // it resumes inside a network partition
  }],
  [16, (world, process, other) => {
    world.report(`cuts ${process.name} ${other.name}`);
    world.cut(process.addr, other.addr);
    if (world.chance(0.6)) world.cut(other.addr, process.addr);
  }],
  [8, (world, process) => {
    world.report(`isolates ${process.name}`);
    world.isolate(process);
  }],
  [32, (world) => {
    if (world.heal()) world.report("heals");
  }],
  [3, (world, process) => {
    const byMs = (world.random() - 0.5) * 20_000;
    const isAlone = world.chance(0.4);
    world.report(
      `sets the clock of ${process.name} by ${byMs.toFixed(0)}${
        isAlone ? ", and isolates it" : ""
      }`,
    );
    // Skip paused processes: a suspend combined with a backward step is invisible on both clocks.
    if (process.sim.awake) process.sim.setWall(byMs);
    if (byMs < 0) process.clockSetBackMs = world.time.nowMs;
    if (isAlone) world.isolate(process);
  }],
  [5, (world, process, { name }) => {
    if (process.strategy === undefined || process.closing || !process.sim.awake) return;
    const partition = world.int(process.cluster.partitions.length);
    if (process.cluster.partitions.length === 0) return;
    world.report(`transfers ${partition} to ${name}, requested by ${process.name}`);
    world.call(
      process,
      `transferLeadership(${partition}, ${name})`,
      (cluster) => cluster.transferLeadership(partition as never, name),
    );
  }],
  [2, (world, process) => {
    // Always the same member, so that others remain to host the data.
    const { name, addr } = world.slots[0]!;
    const drained = world.living.get(addr);
    // Startup sets the weight, so a drain counts only once the member has a session.
    const incarnation = (drained?.strategy?.session ?? 0) > 0
      ? drained?.strategy?.member
      : undefined;
    if (process.strategy === undefined || process.closing || !process.sim.awake) return;
    world.report(`drains ${name}, requested by ${process.name}`);
    world.call(process, `drain(${name})`, async (cluster) => {
      const { bootstraps } = world;
      await cluster.drain(name);
      const isKept = world.bootstraps === bootstraps && !world.isGivenUp(process);
      if (drained !== undefined && isKept) drained.drained = incarnation;
    });
  }],
  [2, (world, process, { name }) => {
    if (process.strategy === undefined || process.closing || !process.sim.awake) return;
    world.report(`removes ${name}, requested by ${process.name}`);
    world.durability.harmed();
    world.call(process, `remove(${name})`, (cluster) => cluster.remove(name, { force: true }));
  }],
  [3, (world, process) => loseDisk(world, process)],
];

const TOTAL_WEIGHT = FAULTS.reduce((sum, [weight]) => sum + weight, 0);

/** Injects a fault into a random member, or starts it if it is down. */
export function injectFault(world: ClusterWorld): void {
  const slot = world.slots[world.int(world.slots.length)]!;
  const other = world.slots[world.int(world.slots.length)]!;
  const process = world.living.get(slot.addr);
  if (process === undefined) {
    if (world.chance(0.6)) world.start(slot);
    return;
  }
  let draw = world.random() * TOTAL_WEIGHT;
  for (const [weight, fault] of FAULTS) {
    draw -= weight;
    if (draw < 0) return fault(world, process, other);
  }
}

/** Destroys a disk and its process, but only if a majority remains: otherwise an operator would have to recover. */
function loseDisk(world: ClusterWorld, process: Process): void {
  if (world.disks === undefined || world.counts["loses"] !== undefined) return;
  const all = [...world.living.values()];
  if (all.some(({ cluster }) => cluster.health.status !== "healthy")) return;
  const voters = all.filter(({ strategy }) => strategy?.hasVote);
  if (voters.length < 3) return;
  if (!canElect(all.filter((one) => one !== process))) return;
  world.report(`loses the disk of ${process.name}`);
  world.durability.harmed();
  world.kill(process);
  world.disks.delete(process.addr);
}
