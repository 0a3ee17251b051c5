import type { State } from "../../../cluster/coordination/core/state.ts";
import { once } from "../../../cluster/services/jobs/mod.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { partitionOf, type Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

const JOB = "disposed job";

/** Members dispose of a job in each of its runs, and declare it again later. No run may start twice. */
export class DisposalsWorkload implements Workload {
  readonly #world: ClusterWorld;
  readonly #started = new Set<string>();
  #isLost = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  committed({ partitions }: State): void {
    this.#isLost ||= partitions[partitionOf(JOB)]?.lossVersion !== undefined;
  }

  attach(process: Process, random: Prng): void {
    if (process.closing) return;
    const { clock } = process.sim;
    const job = once(process.cluster, JOB, "* * * * * *", async ({ due }) => {
      const run = `${JOB} of ${+due} in ${process.state!.cluster}`;
      if (this.#started.has(run) && !this.#isLost) this.#world.fail(`twice: ${run}`);
      this.#started.add(run);
      job[Symbol.dispose]();
      await new Promise<void>((resolve) => clock.setTimer(random() * 900, resolve));
      clock.setTimer(random() * 3_000, () => this.attach(process, random));
    });
  }
}
