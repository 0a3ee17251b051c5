import { TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import { deployDuringFaults } from "../targeted_faults.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import { type ClockFaults, HOUR_MS } from "./clock_faults.ts";

const { leaseMs, evictAfterMs } = TIMES;

/** Deploys during the random faults. Afterwards it tries a suspend, a restart and a late boot beside a wrong clock. */
export class ClockDrills implements Workload {
  readonly finishMs: number = 240_000;
  readonly #world: ClusterWorld;
  readonly #clocks: ClockFaults;

  constructor(world: ClusterWorld, clocks: ClockFaults) {
    this.#world = world;
    this.#clocks = clocks;
    deployDuringFaults(world);
  }

  async finish(): Promise<undefined> {
    const world = this.#world;
    const wrong = world.slots[1]!;
    await world.wait(3 * leaseMs);
    this.#clocks.set(wrong, world.chance(0.6) ? HOUR_MS : -HOUR_MS);
    await world.wait(leaseMs);
    this.#clocks.suspendAll();
    await world.wait(6 * leaseMs);
    await this.#restartAmongThree();
    await world.wait(3 * leaseMs);
    this.#clocks.endFaults();
    while (world.unsettled() !== undefined) await world.wait(leaseMs);
  }

  /** One member stays away. With disks, the other two may boot without it. */
  async #restartAmongThree(): Promise<void> {
    const world = this.#world;
    for (const slot of world.slots.slice(3)) await this.#stop(slot, "leave");
    await this.#stop(world.slots[2]!, "close");
    await world.wait(1.5 * evictAfterMs * world.random());
    if (world.disks !== undefined) {
      world.report("boots without one member");
      for (const process of [...world.living.values()]) world.kill(process);
      await world.wait(leaseMs);
      for (const slot of world.slots.slice(0, 2)) world.start(slot);
      await world.wait(4 * leaseMs);
    }
    world.startAll();
  }

  async #stop({ addr, name }: Slot, how: "close" | "leave"): Promise<void> {
    const world = this.#world;
    world.report(`${how}s ${name}`);
    world.end(world.living.get(addr)!, how);
    while (world.living.has(addr)) await world.wait(100);
  }
}
