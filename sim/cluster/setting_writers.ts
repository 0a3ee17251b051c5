import type { State } from "../../cluster/coordination/core/state.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import type { Process } from "./process.ts";
import type { Workload } from "./scenario.ts";
import type { ClusterWorld } from "./world.ts";

/**
 * Every member appends numbers to one setting. Each must appear at most once, and exactly once if
 * its `update` resolved.
 */
export class SettingWriters implements Workload {
  readonly #world: ClusterWorld;
  readonly #acknowledged: number[] = [];
  /** The clusters seen so far. A second one implies a lost majority, which may lose updates. */
  readonly #clusters = new Set<string>();
  #count = 0;
  #faultsEnded = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  async run(process: Process, random: Prng): Promise<void> {
    while (!this.#faultsEnded && !process.closing) {
      const number = ++this.#count;
      this.#world.call(process, `update(${number})`, async (cluster) => {
        await cluster.setting<readonly number[]>("list").update((old = []) => [...old, number]);
        this.#acknowledged.push(number);
      });
      await new Promise<void>((resolve) =>
        void process.sim.clock.setTimer(2_000 * random(), resolve)
      );
    }
  }

  committed({ cluster }: State): void {
    this.#clusters.add(cluster);
  }

  endFaults(): void {
    this.#faultsEnded = true;
  }

  unsettled(): string | undefined {
    for (const { name, cluster } of this.#world.living.values()) {
      const list = cluster.setting<readonly number[]>("list").value ?? [];
      if (new Set(list).size < list.length) return `an update of a setting happened twice: ${list}`;
      const lost = this.#acknowledged.find((number) => !list.includes(number));
      if (lost !== undefined && this.#clusters.size === 1) return `${name} lacks update ${lost}`;
    }
    return undefined;
  }
}
