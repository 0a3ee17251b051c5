import { keyIn, PARTITIONS, type Process, runtimeOf, TIMES } from "./process.ts";
import type { ClusterWorld } from "./world.ts";

const { leaseMs } = TIMES;
export const KEYS: readonly string[] = Array.from(
  { length: PARTITIONS },
  (_, partition) => keyIn(partition),
);
export const STORE = "progress";
/** Longer than a lasting fault, so that no eviction ends one. */
export const EVICT_AFTER_MS: number = 20 * leaseMs;

/** A failed check, as opposed to a bug in the workload. */
export class Violation extends Error {}

/** Checks calls and health against deadlines, once the random faults are over. */
export class ProgressChecks {
  readonly #world: ClusterWorld;

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  get all(): readonly Process[] {
    return [...this.#world.living.values()];
  }

  /** Undoes the drains of the random faults, and gives each partition data. */
  async prepare(): Promise<void> {
    for (const process of this.all) {
      process.drained = undefined;
      await process.cluster.updateSelf({ weight: process.weight });
    }
    await Promise.all(KEYS.map((key) => this.all[0]!.cluster.store(STORE).set(key, key)));
    // A link that has just healed is reported as broken until its next probe, and may still cause a quarantine.
    const reportsLink = (one: Process) => runtimeOf(one)!.monitor.unreachable.length > 0;
    await this.until(() => !this.all.some(reportsLink), "a healed link still counts as broken");
    await this.settle("from the random faults");
  }

  write(members: readonly Process[], withinMs: number, when: string): Promise<void> {
    return this.call(
      members,
      withinMs,
      `write ${when}`,
      ({ cluster }, key) => cluster.store(STORE).set(key, key),
    );
  }

  /**
   * Calls each partition from each member, and checks the results when the time limit expires.
   *
   * @param mayFail Selects, at that time, the partitions whose calls need not have succeeded.
   */
  async call(
    members: readonly Process[],
    withinMs: number,
    what: string,
    call: (process: Process, key: string) => Promise<unknown>,
    mayFail: (partition: number) => boolean = () => false,
  ): Promise<void> {
    const open = new Map<string, number>();
    for (const process of members) {
      KEYS.forEach((key, partition) => {
        const name = `${process.name} to ${partition}`;
        open.set(name, partition);
        call(process, key).then(() => open.delete(name), () => {});
      });
    }
    await this.sleep(withinMs);
    const failed = [...open].flatMap(([name, partition]) => mayFail(partition) ? [] : name);
    if (failed.length > 0) throw new Violation(`no progress: cannot ${what}: ${failed.join(", ")}`);
    this.#world.count("progress", members.length * KEYS.length - open.size);
  }

  assertReported(members: readonly Process[], reason: RegExp, status?: string): void {
    for (const { name, cluster: { health } } of members) {
      const isRight = status === undefined ? health.status !== "healthy" : health.status === status;
      if (isRight && health.reasons.some((line) => reason.test(line))) continue;
      throw new Violation(`health of ${name} lacks ${reason}: ${JSON.stringify(health)}`);
    }
  }

  async settle(when: string): Promise<void> {
    const world = this.#world;
    await this.until(() => world.unsettled() === undefined, `no recovery ${when}`);
  }

  async until<T>(find: () => T | undefined | false, what: string): Promise<T> {
    for (let waitedMs = 0; waitedMs < 35 * leaseMs; waitedMs += 100) {
      const found = find();
      if (found) return found;
      await this.sleep(100);
    }
    const reason = this.#world.unsettled();
    throw new Violation(reason === undefined ? what : `${what}: ${reason}`);
  }

  sleep(ms: number): Promise<void> {
    const { time } = this.#world;
    return new Promise((resolve) => void time.at(time.nowMs + ms, () => resolve()));
  }
}
