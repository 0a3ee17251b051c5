import type { ClusterOptions } from "../../../cluster/options.ts";
import { isTrueShortfall } from "../settled.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import { repairClocks } from "../clocks.ts";
import { keyIn, PARTITIONS, type Process, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";

const POLL_MS = 100;

/** The copies of an application that a platform starts, lists and stops, and the writes that they were acknowledged. */
export class Fleet implements Workload {
  readonly world: ClusterWorld;
  /** It is called before copies crash or stop. */
  onEnd: (slots: readonly Slot[]) => void = () => {};
  /** The addresses that discovery returns. A copy that has crashed stays until it is deleted. */
  readonly #listed: Set<string>;
  readonly #acknowledged: string[] = [];
  #created = 0;
  #writes = 0;

  constructor(world: ClusterWorld) {
    this.world = world;
    this.#listed = new Set(world.slots.map(({ addr }) => addr));
  }

  /** Restores the defaults. The first copies are established, as if they had run for days. */
  options(): Partial<ClusterOptions> {
    return {
      evictAfterMs: 60_000,
      drainTimeoutMs: 25_000,
      minClusterSize: 2,
      discovery: { source: "the platform", discover: () => Promise.resolve([...this.#listed]) },
      ...(this.#created === 0 && { probationMs: 0 }),
    };
  }

  async run(process: Process, random: Prng): Promise<void> {
    while (!process.closing) {
      await this.#write(process, `key ${this.#writes++}`);
      await sleep(process, 4_000 * random());
    }
  }

  loggedError({ name }: Process, message: string): void {
    this.world.fail(`${name} logs an error: ${message}`);
  }

  get running(): readonly Process[] {
    return [...this.world.living.values()];
  }

  /** Starts copies under new names and addresses. */
  create(count: number): readonly Slot[] {
    return Array.from({ length: count }, () => {
      const number = ++this.#created;
      const name = `${this.world.int(36).toString(36)}-new-${number}`;
      const slot = { name, addr: `10.0.1.${number}:1`, weight: 1 };
      this.#listed.add(slot.addr);
      this.world.start(slot);
      return slot;
    });
  }

  crash(slots: readonly Slot[]): void {
    this.onEnd(slots);
    for (const process of this.#processesOf(slots)) {
      this.world.report(`crashes ${process.name}`);
      this.world.kill(process);
    }
  }

  /** Stops the copies that still run, which must not wait for a probation, and unlists all. */
  async delete(slots: readonly Slot[]): Promise<void> {
    this.onEnd(slots);
    for (const process of this.#processesOf(slots)) {
      this.world.report(`stops ${process.name}`);
      this.world.end(process, "leave");
    }
    await this.within(
      20_000,
      () => this.#processesOf(slots).map(({ name }) => `${name} has not stopped`)[0],
    );
    for (const { addr } of slots) this.#listed.delete(addr);
  }

  ready(slots: readonly Slot[]): Promise<void> {
    return this.within(20_000, () => {
      const late = this.#processesOf(slots).find(({ cluster }) => !cluster.health.ready);
      return late && `${late.name} is not ready: ${late.cluster.health.reasons}`;
    });
  }

  /** Waits until every member is healthy, and no rebalance is open. */
  healthy(timeoutMs: number): Promise<void> {
    return this.within(timeoutMs, () => {
      // A long drill lets the clocks drift further apart than health accepts.
      repairClocks(this.running);
      const isSound = (cluster: Process["cluster"], { status, reasons } = cluster.health) =>
        status === "healthy" || (status === "degraded" && reasons.length > 0 &&
          reasons.every((reason) => isTrueShortfall(cluster, reason)));
      return this.running.map(({ name, state, cluster, cluster: { health } }) =>
        !isSound(cluster) || !health.ready
          ? `${name} is ${health.status}: ${health.reasons}`
          : state!.rebalance?.durationMs === undefined
          ? "a rebalance stays open"
          : undefined
      ).find(Boolean);
    });
  }

  /** Checks that every partition takes a write in time, and that no acknowledged write is lost. */
  async checkService({ addr }: Slot, timeoutMs: number): Promise<void> {
    const process = this.world.living.get(addr)!;
    const waiting = new Set(Array(PARTITIONS).keys());
    for (const partition of waiting) {
      void this.#write(process, keyIn(partition, `probe ${this.#writes++} `))
        .then((isDone) => isDone && waiting.delete(partition));
    }
    await this.within(
      timeoutMs,
      () =>
        waiting.size === 0
          ? undefined
          : `no service in partitions ${[...waiting]}: ${process.cluster.health.reasons}`,
    );
    const store = process.cluster.store("deploys");
    await Promise.all(this.#acknowledged.map(async (key) => {
      if (await store.get(key) !== true) throw new Error(`the acknowledged ${key} is lost`);
    }));
  }

  wait(ms: number): Promise<void> {
    const { time } = this.world;
    return new Promise((resolve) => void time.at(time.nowMs + ms, resolve));
  }

  /** @throws {Error} When `problem` still returns one after `timeoutMs`. */
  async within(timeoutMs: number, problem: () => string | undefined): Promise<void> {
    const { time } = this.world;
    for (const endMs = time.nowMs + timeoutMs; problem() !== undefined; await this.wait(POLL_MS)) {
      if (time.nowMs >= endMs) throw new Error(`after ${timeoutMs} ms, ${problem()}`);
    }
  }

  #processesOf(slots: readonly Slot[]): readonly Process[] {
    return slots.flatMap(({ addr }) => this.world.living.get(addr) ?? []);
  }

  async #write({ cluster }: Process, key: string): Promise<boolean> {
    const isDone = await cluster.store("deploys").set(key, true).then(() => true, () => false);
    if (isDone) this.#acknowledged.push(key);
    return isDone;
  }
}
