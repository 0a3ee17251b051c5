/**
 * Faults that are aimed at narrow windows, which chance alone hits once in thousands of seeds.
 *
 * @module
 */
import { type Process, TIMES } from "./process.ts";
import type { ClusterWorld, Slot } from "./world.ts";

/** A fault with its relative probability. */
export type WeightedFault = readonly [
  weight: number,
  fault: (world: ClusterWorld, process: Process, other: Slot) => void,
];

const { leaseMs } = TIMES;

export const TARGETED_FAULTS: readonly WeightedFault[] = [
  [4, (world, process) => {
    const controller = controllerOf(world) ?? process;
    if (controller === process) return;
    world.report(
      `delays the last response of the controller ${controller.name} to ${process.name}`,
    );
    world.cut(controller.addr, process.addr);
    world.after(0.25 * leaseMs, () => world.cut(process.addr, controller.addr));
    world.after(0.45 * leaseMs, () => {
      world.reconnect(controller.addr, process.addr);
      world.isolate(process);
    });
  }],
  [3, (world) => {
    const controller = controllerOf(world);
    if (controller === undefined) return;
    world.report(`suspends the controller ${controller.name}, which resumes isolated`);
    world.pause(controller, 2 * leaseMs, true);
    const isolate = () => world.isolate(controller);
    isolate();
    world.after(2 * leaseMs - 1, isolate);
  }],
  [5, confirmLate],
  [6, (world, process) => {
    world.report(`stalls ${process.name} until its session is about to end`);
    world.pause(process, (0.8 + 0.25 * world.random()) * leaseMs, false);
  }],
  [4, (world, process) => {
    world.report(`restarts ${process.name}`);
    restart(world, process);
  }],
  [2, (world, spared) => {
    const some = [...world.living.values()].filter((one) => one !== spared && world.chance(0.7));
    world.report(`restarts ${some.map(({ name }) => name)} at once`);
    if (world.chance(0.5)) world.pause(spared, 3 * leaseMs * world.random(), false);
    for (const process of some) restart(world, process);
  }],
  [3, (world) => {
    const side = world.slots.filter(() => world.chance(0.5));
    world.report(`splits ${side.map(({ name }) => name)} from the others`);
    for (const other of world.slots.filter((slot) => !side.includes(slot))) {
      for (const { addr } of side) {
        world.cut(addr, other.addr);
        world.cut(other.addr, addr);
      }
    }
  }],
];

/** A last renewal is confirmed after the end of the session was proposed, and before that is committed. */
function confirmLate(world: ClusterWorld, process: Process): void {
  const controller = controllerOf(world);
  const { sim, strategy, name } = process;
  if (controller === undefined || controller === process || !sim.awake || !strategy?.holdsLease) {
    return;
  }
  world.report(`stalls ${name}, whose last renewal ${controller.name} confirms late`);
  const wakesMs = strategy.leaseExpiresMs - sim.clock.now() + 0.13 * leaseMs;
  world.pause(process, wakesMs, false);
  // At this time the renewal and the heartbeats have arrived, and the responses are in flight.
  const askedMs = wakesMs + 2.5 * world.network.latencyMs();
  world.after(askedMs, () => world.isolate(controller));
  world.after(askedMs + 0.15 * leaseMs, () => {
    for (const { addr } of world.slots) world.reconnect(addr, controller.addr);
  });
  world.after(askedMs + 0.16 * leaseMs, () => world.heal());
}

function controllerOf(world: ClusterWorld): Process | undefined {
  return [...world.living.values()].find(({ sim, strategy }) =>
    sim.awake && strategy?.controller?.self
  );
}

/** Schedules a rolling restart that does not wait for the members' health. */
export function deployDuringFaults(world: ClusterWorld): void {
  const startMs = world.int(20_000);
  world.slots.forEach((slot, i) =>
    world.after(startMs + 2 * leaseMs * i, () => {
      const process = world.living.get(slot.addr);
      if (process === undefined) return;
      world.report(`deploys ${slot.name}`);
      world.end(process, "close");
      world.after(1.5 * leaseMs, () => world.living.has(slot.addr) || world.start(slot));
    })
  );
}

/** Kills a process, and starts the next one within 300 ms. */
export function restart(world: ClusterWorld, process: Process): void {
  world.kill(process);
  world.after(1 + 300 * world.random(), () => {
    if (!world.living.has(process.addr)) world.start(process);
  });
}
