/**
 * Partial failures that do not heal. Once the random faults are over, one of them begins, and the
 * cluster must make progress, and name the cause, while it lasts.
 *
 * @module
 */
import {
  changeCollections,
  readCollections,
  writeCollections,
} from "./collections/availability.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import { type Process, TIMES } from "./process.ts";
import { EVICT_AFTER_MS, KEYS, ProgressChecks, STORE, Violation } from "./progress_checks.ts";
import type { Workload } from "./scenario.ts";
import type { ClusterWorld } from "./world.ts";

const { leaseMs } = TIMES;

/** Injects one persistent partial failure, and checks progress and health while it lasts. */
export class LastingFaults implements Workload {
  readonly #world: ClusterWorld;
  readonly #checks: ProgressChecks;
  readonly #fault: "link" | "crashLoop" | "blocking" | "minReplicas";
  readonly #replicas: number;
  readonly #minReplicas: number;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#checks = new ProgressChecks(world);
    const faults = ["link", "link", "link", "crashLoop", "blocking", "minReplicas"] as const;
    this.#fault = faults[world.int(faults.length)]!;
    const isLink = this.#fault === "link";
    this.#replicas = isLink ? 1 + world.int(3) : 3;
    const holders = world.slots.filter(({ weight }) => weight > 0).length;
    const canSpareOne = holders > 2 || this.#fault === "minReplicas";
    this.#minReplicas = this.#replicas > 1 && canSpareOne && !(isLink && world.chance(0.3)) ? 2 : 1;
  }

  options(): Partial<ClusterOptions> {
    return {
      replicas: this.#replicas,
      minReplicas: this.#minReplicas,
      evictAfterMs: EVICT_AFTER_MS,
    };
  }

  async finish(): Promise<string | undefined> {
    const world = this.#world;
    await this.#checks.prepare();
    world.report(
      `${this.#fault} begins: ${this.#replicas} replicas, minReplicas ${this.#minReplicas}`,
    );
    try {
      if (this.#fault === "link") await this.#breakLink();
      else if (this.#fault === "crashLoop") await this.#crashRepeatedly();
      else if (this.#fault === "blocking") await this.#blockRepeatedly();
      else await this.#fallBelowMinReplicas();
      world.heal();
      world.startAll();
      await this.#checks.settle(`after the ${this.#fault} fault`);
    } catch (error) {
      if (error instanceof Violation) return error.message;
      throw error;
    }
  }

  /**
   * Breaks a link. Within four leases, one end must become unready and all other members' calls
   * succeed.
   */
  async #breakLink(): Promise<void> {
    const world = this.#world;
    // A member that loses the controller is down, which needs as many replicas as a crash does.
    const mayBeController = this.#replicas === 3 && world.chance(0.2);
    const ends = this.#checks.all.filter(({ strategy }) =>
      mayBeController || !strategy!.controller!.self
    );
    const [a, b] = [0, 1].map(() => ends.splice(world.int(ends.length), 1)[0]!) as [
      Process,
      Process,
    ];
    const hitsController = [a, b].some(({ strategy }) => strategy!.controller!.self);
    // If only these two hold data, each may have the only in-sync replica of some partitions.
    const hasDetour = a.weight * b.weight === 0 ||
      this.#checks.all.some((one) => one !== a && one !== b && one.weight > 0);
    world.report(`cuts ${a.name} ${b.name}`);
    world.cut(a.addr, b.addr);
    if (world.chance(0.7)) world.cut(b.addr, a.addr);
    await this.#checks.sleep(4 * leaseMs);
    // Hosts that are far apart need many round trips to move partitions that have no other replica.
    if (this.#replicas < 3) await this.#checks.sleep(100 * world.network.latencyMs());
    for (let round = 0; round < 4; round++) {
      const ready = this.#checks.all.filter(({ cluster }) => cluster.health.ready);
      const unready = this.#checks.all.filter((one) => !ready.includes(one));
      if (unready.length > 1 || unready.some((one) => one !== a && one !== b)) {
        throw new Violation(`a broken link makes ${unready.map(({ name }) => name)} unready`);
      }
      if (hasDetour) await this.#checks.write(ready, 2 * leaseMs, "over a broken link");
      if (hitsController) continue;
      const [x, y] = [a.name, b.name];
      const pair = `${x} is quarantined, .* ${y} is broken|${y} is quarantined, .* ${x} is broken`;
      this.#checks.assertReported(this.#checks.all, new RegExp(pair));
    }
  }

  /**
   * Crashes a member repeatedly. Once it is quarantined, a crash must not delay other members'
   * writes.
   */
  async #crashRepeatedly(): Promise<void> {
    const world = this.#world;
    const slots = world.slots.filter(({ weight }) => weight > 0);
    const slot = slots[world.int(slots.length)]!;
    for (let crashes = 1; crashes <= 5; crashes++) {
      world.report(`kills ${slot.name}`);
      world.kill(world.living.get(slot.addr)!);
      if (crashes >= 5) {
        await this.#checks.write(this.#checks.all, 0.7 * leaseMs, "during a crash loop");
        this.#checks.assertReported(
          this.#checks.all,
          new RegExp(`${slot.name} is quarantined until`),
        );
        return;
      }
      world.start(slot);
      const { strategy } = await this.#checks.until(() => {
        const process = world.living.get(slot.addr)!;
        return process.strategy?.holdsLease ? process : undefined;
      }, `${slot.name} is not readmitted`);
      await this.#checks.sleep(3 * leaseMs);
      if (strategy!.controller?.self) return; // its crash would be a failover, and the count restarts
    }
  }

  /** Each stall is too short to end the session, and makes a 125 ms timer 400 ms late at any phase, even on the slowest clock. */
  async #blockRepeatedly(): Promise<void> {
    const process = this.#checks.all[this.#world.int(this.#checks.all.length)]!;
    for (let stalls = 0; stalls < 5; stalls++) {
      this.#world.pause(process, 0.58 * leaseMs, false);
      await this.#checks.write(
        this.#checks.all.filter((one) => one !== process),
        3 * leaseMs,
        "during stalls",
      );
    }
    this.#checks.assertReported(
      this.#checks.all,
      new RegExp(`event loop of ${process.name} keeps blocking`),
    );
  }

  /** Crashes one of two data members. Keys, lists and sets without an uncommitted change must stay readable. */
  async #fallBelowMinReplicas(): Promise<void> {
    const world = this.#world;
    const holders = this.#checks.all.filter(({ cluster }) => cluster.self.weight > 0);
    const [victim, survivor] = [0, 1].map(() => holders.splice(world.int(holders.length), 1)[0]!);
    await Promise.all(holders.map(({ cluster }) => cluster.updateSelf({ weight: 0 })));
    await this.#checks.settle("with two members that hold data");
    await Promise.all(
      [STORE, "pending", "interrupted"].flatMap((name) =>
        KEYS.map((key) => writeCollections(survivor!.cluster, name, key))
      ),
    );
    await this.#checks.sleep(leaseMs);
    // A new leader may inherit some of these changes, and cannot commit them.
    void Promise.allSettled(
      KEYS.flatMap((key) => changeCollections(victim!.cluster, "interrupted", key)),
    );
    await this.#checks.sleep(20 * world.random());
    world.report(`kills ${victim!.name}`);
    world.kill(victim!);
    let acknowledged = 0;
    const pending = survivor!.cluster.store("pending");
    for (const key of KEYS) {
      const changes = changeCollections(survivor!.cluster, "pending", key);
      for (const write of [pending.set(key, 1), ...changes]) {
        write.then(() => acknowledged++, () => {});
      }
    }
    await this.#checks.sleep(4 * leaseMs);
    // On every member, since the survivor's own reads wait behind its writes.
    const reads = this.#checks.all.flatMap(({ cluster }) =>
      KEYS.flatMap((key) => [
        cluster.store("pending").get(key).then((value) => value === undefined),
        ...readCollections(cluster, "pending", key),
      ])
    );
    for (const read of reads) {
      read.then((isUnchanged) => acknowledged += Number(!isUnchanged), () => {});
    }
    await this.#checks.call(
      this.#checks.all,
      2 * leaseMs,
      "read below minReplicas",
      async ({ cluster }, key) => {
        const value = await cluster.store(STORE).get(key);
        if (value !== key) world.fail(`${key} reads as ${value} below minReplicas`);
        if ((await Promise.all(readCollections(cluster, STORE, key))).includes(false)) {
          world.fail(`a list or set of ${key} has changed below minReplicas`);
        }
      },
    );
    if (acknowledged > 0) throw new Violation("a write takes effect below minReplicas");
    this.#checks.assertReported(this.#checks.all, /minReplicas is 2/, "critical");
  }
}
