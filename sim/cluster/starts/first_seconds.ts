import type { ClusterOptions } from "../../../cluster/options.ts";
import { type Process, sleep, TIMES } from "../process.ts";
import { ProgressChecks, Violation } from "../progress_checks.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { Writes } from "./writes.ts";

const ROUNDS = 3;
/** Members start together if each does so before the first may bootstrap. */
const START_SPREAD_MS = 400;

/** Starts new clusters, and crashes one member right after one of the first acknowledgements. */
export class FirstSeconds implements Workload {
  readonly finishMs: number = 300_000;
  readonly #world: ClusterWorld;
  readonly #writes: Writes;
  /** The longest time that a hook takes to copy a partition, if the members have one. */
  readonly #copyMs: number | undefined;
  #untilCrash = 0;
  #crashed: Process | undefined;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#writes = new Writes(world);
    this.#copyMs = world.chance(0.4) ? 500 * world.random() : undefined;
  }

  options(process: () => Process): Partial<ClusterOptions> {
    const copyMs = this.#copyMs;
    if (copyMs === undefined) return {};
    return {
      hooks: { partitionAssigned: ({ from }) => sleep(process(), from.length === 0 ? 0 : copyMs) },
    };
  }

  async run(process: Process): Promise<void> {
    const world = this.#world;
    while (this.#untilCrash > 0) {
      await this.#writes.add(process);
      if (--this.#untilCrash !== 0) continue;
      const living = [...world.living.values()];
      const victim = this.#crashed = world.chance(0.8)
        ? process
        : living[world.int(living.length)]!;
      world.report(`crashes ${victim.name} after one of the first writes`);
      world.kill(victim);
    }
  }

  async finish(): Promise<string | undefined> {
    try {
      for (let round = 0; round < ROUNDS; round++) await this.#play();
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    }
    return undefined;
  }

  async #play(): Promise<void> {
    const world = this.#world, checks = new ProgressChecks(world);
    for (const process of checks.all) world.kill(process);
    world.disks?.clear();
    world.restored();
    this.#writes.clear();
    await world.wait(TIMES.leaseMs);
    this.#crashed = undefined;
    this.#untilCrash = 1 + world.int(4);
    for (const slot of world.slots) {
      void world.wait(START_SPREAD_MS * world.random()).then(() => world.start(slot));
    }
    await checks.until(() => this.#crashed, "a new cluster acknowledges no write");
    await world.wait(2 * TIMES.leaseMs * world.random() ** 2);
    world.startAll();
    await checks.settle("from a crash in the first seconds");
    await this.#writes.audit();
  }
}
