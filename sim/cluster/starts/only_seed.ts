import { lineageOf } from "../../../cluster/coordination/core/bootstrap/hello.ts";
import { SupersededError } from "../../../cluster/coordination/faults.ts";
import { generationOf, type Process, TIMES } from "../process.ts";
import { ProgressChecks, Violation } from "../progress_checks.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import { Writes } from "./writes.ts";

const { leaseMs, evictAfterMs } = TIMES;
/** Two clusters have met this long after a heal, which includes the replacement of dead connections. */
const MEETING_MS = 8_000;

/** Restarts the only seed without its state, while the other members are paused or unreachable. */
export class OnlySeed implements Workload {
  readonly finishMs: number = 300_000;
  readonly #world: ClusterWorld;
  readonly #checks: ProgressChecks;
  readonly #writes: Writes;
  readonly #seed: Slot;
  /** The lineage of the first cluster, once the drills have begun. */
  #lineage: string | undefined;
  #hasWrittenApart = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#checks = new ProgressChecks(world);
    this.#writes = new Writes(world);
    this.#seed = world.slots[0]!;
  }

  isApart(process: Process): boolean {
    return this.#lineage !== undefined && [generationOf(process), process.state?.cluster]
      .some((id) => id && lineageOf(id) !== this.#lineage);
  }

  expectsRefusal(_: Process, error: unknown): boolean {
    return this.#hasWrittenApart && error instanceof SupersededError;
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world, checks = this.#checks;
    const drills = [this.#besidePaused, this.#emptyApart, this.#writtenApart, this.#withOther];
    this.#lineage = lineageOf(generationOf(checks.all[0]!)!);
    try {
      for (let round = 0; round < 2; round++) {
        for (let count = 0; count < 4; count++) await this.#writes.add(checks.all[0]!);
        // A second cluster of two needs a third member for the first.
        await drills[world.int(world.slots.length > 2 ? 4 : 3)]!.call(this);
        await checks.settle("from a restart of the only seed");
        await this.#writes.audit();
      }
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    }
    return undefined;
  }

  /** The others miss the seed's first second, but resume within its two leases. */
  async #besidePaused(): Promise<void> {
    const world = this.#world;
    world.report("restarts-beside-paused members");
    world.kill(this.#processOf(this.#seed));
    await world.wait(1.5 * evictAfterMs * world.random());
    for (const process of this.#checks.all) world.pause(process, 1.3 * leaseMs, false);
    world.start(this.#seed);
    await world.wait(1.3 * leaseMs);
    if (this.isApart(this.#processOf(this.#seed))) {
      throw new Violation("the only seed bootstraps beside paused members");
    }
  }

  async #emptyApart(): Promise<void> {
    this.#world.report("restarts-apart and stays empty");
    this.#world.kill(this.#processOf(this.#seed));
    await this.#formApart([this.#seed]);
    this.#world.separate([]);
  }

  async #writtenApart(): Promise<void> {
    const world = this.#world;
    world.report("restarts-apart and accepts a write");
    world.kill(this.#processOf(this.#seed));
    await this.#formApart([this.#seed]);
    const seed = this.#processOf(this.#seed);
    await new Writes(world).add(seed);
    this.#hasWrittenApart = true;
    world.separate([]);
    await world.wait(MEETING_MS);
    this.#checks.assertReported([seed], /second cluster .* Restart this process/, "critical");
    world.kill(seed);
    this.#hasWrittenApart = false;
    world.start(this.#seed);
  }

  async #withOther(): Promise<void> {
    const world = this.#world, checks = this.#checks;
    const slots = [this.#seed, world.slots.at(-1)!];
    world.report("restarts-apart with another member");
    for (const slot of slots) {
      world.end(this.#processOf(slot), "leave");
      await checks.until(() => !world.living.has(slot.addr), `${slot.name} does not leave`);
    }
    await this.#formApart(slots);
    world.separate([]);
    await world.wait(MEETING_MS);
    for (const process of checks.all) {
      const isApart = this.isApart(process);
      const other = generationOf(checks.all.find((one) => this.isApart(one) !== isApart)!);
      checks.assertReported([process], new RegExp(`second cluster .* ${other} with`), "degraded");
      await (isApart ? new Writes(world) : this.#writes).add(process);
    }
    for (const slot of slots) world.kill(this.#processOf(slot));
    world.startAll();
  }

  /** Starts members behind a network partition, and waits until they serve a cluster of their own. */
  async #formApart(slots: readonly Slot[]): Promise<void> {
    const world = this.#world;
    world.separate(slots);
    for (const slot of slots) world.start(slot);
    await this.#checks.until(
      () => slots.every((slot) => this.#processOf(slot).cluster.health.status === "healthy"),
      "the only seed bootstraps no cluster",
    );
    await world.wait(evictAfterMs * world.random());
  }

  #processOf({ addr }: Slot): Process {
    return this.#world.living.get(addr)!;
  }
}
