import type { State } from "../../../coordination/core/state.ts";
import type { Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** What happens to disks, and to all machines at once: just when a write was answered. None of it may lose a partition. */
export class DiskFaults implements Workload {
  readonly #world: ClusterWorld;
  readonly #forgets: boolean;
  #isCalm = false;

  /** @param forgets Whether the application has data that goes with its process. */
  constructor(world: ClusterWorld, forgets: boolean) {
    this.#world = world;
    this.#forgets = forgets;
  }

  /** A client on this process was answered. */
  answered(process: Process): void {
    const world = this.#world;
    if (world.disks === undefined || !world.chance(0.025)) return;
    world.time.at(world.time.nowMs, () => {
      if (!this.#isCalm && world.living.get(process.addr) === process) this.#disturb(process);
    });
  }

  committed({ partitions }: State): void {
    const { disks, counts } = this.#world;
    const byPeople = counts["loses"] ?? counts["empties"] ?? counts["removes"] ??
      counts["recovers"];
    if (disks === undefined || this.#forgets || byPeople !== undefined) return;
    const lost = partitions.findIndex(({ lost }) => lost !== undefined);
    if (lost >= 0) this.#world.fail(`partition ${lost} is lost though all disks are there`);
  }

  calm(): void {
    this.#isCalm = true;
    for (const { data } of this.#world.disks?.values() ?? []) data.failure = undefined;
  }

  #disturb(process: Process): void {
    const world = this.#world;
    const { data } = world.disks!.get(process.addr)!;
    const later = (mostMs: number, act: () => void) =>
      world.time.at(world.time.nowMs + world.random() * mostMs, act);
    const draw = world.random();
    if (draw < 0.3) {
      data.failure = world.chance(0.5) ? "ENOSPC" : "EIO";
      world.say(`breaks the disk of ${process.name} for a while: ${data.failure}`);
      return void later(4_000, () => data.failure = undefined);
    }
    if (draw < 0.45) {
      world.say(`empties the data of ${process.name}`);
      world.kill(process);
      data.empty();
    } else if (draw < 0.6) {
      world.say("stops all");
      for (const one of [...world.living.values()]) world.end(one, "close");
    } else {
      world.say("blackout");
      for (const one of [...world.living.values()]) world.kill(one);
    }
    later(1_000, () => this.#isCalm || world.startAll());
  }
}
