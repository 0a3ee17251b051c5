import type { State } from "../../../cluster/coordination/core/state.ts";
import type { Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** Injects disk faults and full outages right after a write is acknowledged. None may lose a partition. */
export class DiskFaults implements Workload {
  readonly #world: ClusterWorld;
  readonly #hasVolatileData: boolean;
  #faultsEnded = false;

  /** @param hasVolatileData Whether the application has data that a restart loses. */
  constructor(world: ClusterWorld, hasVolatileData: boolean) {
    this.#world = world;
    this.#hasVolatileData = hasVolatileData;
  }

  /** A client on this process has received a response. */
  onResponse(process: Process): void {
    const world = this.#world;
    if (world.disks === undefined || !world.chance(0.025)) return;
    world.time.at(world.time.nowMs, () => {
      if (!this.#faultsEnded && world.living.get(process.addr) === process) {
        this.#injectFault(process);
      }
    });
  }

  committed({ partitions }: State): void {
    const { disks, counts } = this.#world;
    const byOperator = counts["loses"] ?? counts["empties"] ?? counts["removes"] ??
      counts["recovers"];
    if (disks === undefined || this.#hasVolatileData || byOperator !== undefined) return;
    const lost = partitions.findIndex(({ lossVersion }) => lossVersion !== undefined);
    if (lost >= 0) this.#world.fail(`partition ${lost} is lost although all disks are intact`);
  }

  endFaults(): void {
    this.#faultsEnded = true;
    for (const { data } of this.#world.disks?.values() ?? []) data.failure = undefined;
  }

  #injectFault(process: Process): void {
    const world = this.#world;
    const { data } = world.disks!.get(process.addr)!;
    const later = (maxMs: number, act: () => void) =>
      world.time.at(world.time.nowMs + world.random() * maxMs, act);
    const draw = world.random();
    if (draw < 0.3) {
      data.failure = world.chance(0.5) ? "ENOSPC" : "EIO";
      world.report(`breaks the disk of ${process.name} for a while: ${data.failure}`);
      return void later(4_000, () => data.failure = undefined);
    }
    if (draw < 0.45) {
      world.report(`empties the data of ${process.name}`);
      world.durability.harmed();
      world.kill(process);
      data.empty();
    } else if (draw < 0.6) {
      world.report("stops all");
      for (const one of [...world.living.values()]) world.end(one, "close");
    } else {
      world.report("blackout");
      for (const one of [...world.living.values()]) world.kill(one);
    }
    later(1_000, () => this.#faultsEnded || world.startAll());
  }
}
