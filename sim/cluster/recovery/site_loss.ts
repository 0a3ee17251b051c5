import { SupersededError } from "../../../cluster/coordination/faults.ts";
import { generationOf, type Process, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";

const { leaseMs } = TIMES;
/** A replaced cluster must stop within this time once it reaches its successor. */
const STOP_MS = 10_000;

/**
 * Cuts off a site with a majority of the voters, which usually also loses power. An operator runs
 * `recover()` on the other site. The old disks and the link then return in any order, and the operator
 * follows the runbook for each member that stops.
 */
export class SiteLoss implements Workload {
  /** The addresses whose directories the operator has let join the successor. */
  readonly rejoined: Set<string> = new Set();
  readonly #world: ClusterWorld;
  readonly #repairing = new Set<string>();
  #isRunning = false;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#schedule(3_000 + world.int(3_000));
  }

  expectsRefusal(process: Process, error: unknown): boolean {
    if (!(error instanceof SupersededError) || this.#world.givenUp === undefined) return false;
    this.#start(this.#repair(process));
    return true;
  }

  endFaults(): void {
    this.#start(this.#checkStop());
  }

  unsettled(): string | undefined {
    return this.#isRunning || this.#repairing.size > 0 ? "the operator is at work" : undefined;
  }

  #schedule(delayMs: number): void {
    const world = this.#world;
    world.after(delayMs, () => {
      const voters = [...world.living.values()].filter(({ strategy, closing }) =>
        strategy?.hasVote && strategy.holdsLease && !closing
      );
      if (voters.length < 3) return this.#schedule(250);
      this.#isRunning = true;
      this.#start(this.#lose(voters).finally(() => this.#isRunning = false));
    });
  }

  async #lose(voters: readonly Process[]): Promise<void> {
    const world = this.#world;
    const survivor = voters[world.int(voters.length)]!;
    const majority = voters.filter((one) => one !== survivor).slice(0, 3).map(({ addr }) => addr);
    const lost = world.slots.filter(({ addr }) =>
      majority.includes(addr) || (addr !== survivor.addr && world.chance(0.5))
    );
    const losesPower = world.chance(0.8);
    world.report(`${losesPower ? "blackout" : "disconnection"} of ${lost.map(({ name }) => name)}`);
    world.separate(lost);
    for (const { addr } of losesPower ? lost : []) {
      if (world.living.has(addr)) world.kill(world.living.get(addr)!);
    }
    await world.wait(3 * leaseMs);
    await this.#recover(survivor);
    await world.wait(4 * leaseMs * world.random());
    const linkMs = world.chance(0.25) ? 0 : 6 * leaseMs * world.random();
    await Promise.all([
      world.wait(linkMs).then(() => world.separate([])),
      ...lost.map((slot) => world.wait(leaseMs * world.random()).then(() => this.#boot(slot))),
    ]);
  }

  /** Like the CLI, it refuses while a member of the site has a majority. */
  async #recover(slot: Slot): Promise<void> {
    const world = this.#world;
    this.#boot(slot);
    await world.wait(leaseMs);
    const survivor = world.living.get(slot.addr);
    const cluster = survivor && generationOf(survivor);
    const hasMajority = world.living.values().some(({ addr, strategy }) =>
      !world.remoteSite.has(addr) && strategy?.hasQuorum
    );
    if (!survivor?.sim.awake || survivor.closing || !survivor.state || !cluster || hasMajority) {
      return;
    }
    world.report(`recovers on ${slot.name}`);
    world.giveUp(cluster);
    world.call(survivor, "recover", (member) => member.recover());
  }

  async #repair(slot: Slot): Promise<void> {
    const world = this.#world, { addr, name } = slot;
    if (this.#repairing.has(addr)) return;
    this.#repairing.add(addr);
    await world.wait(3 * leaseMs * world.random());
    if (world.living.has(addr)) world.kill(world.living.get(addr)!);
    const disk = world.disks!.get(addr)!;
    if (disk.superseded === undefined) world.fail(`${name} stopped, and did not mark its disk`);
    if (world.chance(0.6)) {
      world.report(`rejoins ${name}`);
      Object.assign(disk, { superseded: undefined, mayRejoin: true });
      this.rejoined.add(addr);
    } else {
      world.report(`empties the disk of ${name}`);
      world.disks!.delete(addr);
    }
    this.#repairing.delete(addr);
    world.start(slot);
  }

  async #checkStop(): Promise<void> {
    const world = this.#world;
    const isWhole = () =>
      world.slots.every(({ addr }) =>
        world.living.get(addr)?.sim.awake && !world.living.get(addr)!.closing
      );
    while (this.#isRunning || !isWhole()) await world.wait(100);
    await world.wait(STOP_MS);
    const stale = world.living.values().find((one) =>
      world.isGivenUp(one) && one.strategy!.holdsLease
    );
    world.fail(stale && `${stale.name} still serves beside its successor`);
  }

  #boot(slot: Slot): void {
    if (!this.#world.living.has(slot.addr)) this.#world.start(slot);
  }

  #start(work: Promise<void>): void {
    work.catch((error) => this.#world.fail(`the operator failed: ${error.stack}`));
  }
}
