// @ts-nocheck: test code
import { assert } from "@std/assert";
import { backendOf, coordination } from "../../../coordination/coordination.ts";
import { internalsOf } from "../../../member/internals.ts";
import { Cluster, type JoinOptions, memory, type MemoryCoordination } from "../../../mod.ts";
import type { LogFields } from "../../../../kit/logger.ts";

/** For tests of whole members on a slow machine. */
export const SLOW = { timeout: 300_000 };

/** Whole members in virtual time, whose wall clocks can be set. Time passes only when the test lets it. */
export class Members {
  readonly world: MemoryCoordination = memory();
  readonly living: Map<string, Cluster> = new Map();
  /** How far the wall clock of a member is ahead. */
  readonly aheadMs: Map<string, number> = new Map();
  /** Warnings and errors, as `member: message`. */
  readonly logged: string[] = [];
  readonly #names: unknown[] = [];
  readonly #options: JoinOptions;

  constructor(options: JoinOptions = {}) {
    this.#options = options;
  }

  /** Members named by the letters of a string, once partitions are spread. */
  static async of(names: string, partitions = 8): Promise<Members> {
    const members = new Members();
    for (const name of names) await members.join(name, partitions);
    await members.world.advance(10_000);
    return members;
  }

  get all(): readonly Cluster[] {
    return [...this.living.values()];
  }

  async join(name: string, partitions = 8): Promise<Cluster> {
    const inside = backendOf(this.world)!;
    const own = coordination("memory", {
      ...inside,
      simulatedHost: () => {
        const place = inside.simulatedHost!(name);
        const wallMs = () => place.wallMs() + (this.aheadMs.get(name) ?? 0);
        return { ...place, wallMs, during: (promise) => promise };
      },
    });
    const log = (message: string, fields?: LogFields) => {
      this.logged.push(`${name}: ${message}`);
      this.#names.push(fields?.name);
    };
    const logger = { debug() {}, info() {}, warn: log, error: log };
    await inside.load(); // takes real time
    const cluster = await this.finish(
      Cluster.join({ ...this.#options, name, partitions, coordination: own, logger }),
    );
    this.living.set(name, cluster);
    return cluster;
  }

  /** The field `name` of each warning or error that contains a string. */
  namesLogged(part: string): readonly unknown[] {
    return this.#names.filter((_, index) => this.logged[index]!.includes(part));
  }

  crash({ self: { name } }: Cluster): void {
    this.world.crash(name);
    this.living.delete(name);
  }

  /** The leader of a name, then the other members. */
  around(name: string): [Cluster, Cluster, Cluster] {
    const sorted = this.all.toSorted((a, b) => Number(b.isLeader(name)) - Number(a.isLeader(name)));
    return sorted as [Cluster, Cluster, Cluster];
  }

  /** Advances virtual time until a condition holds. */
  async until(condition: () => unknown, timeoutMs = 60_000): Promise<void> {
    for (let ms = 0; !condition(); ms += 50) {
      assert(ms < timeoutMs, `not within ${timeoutMs} ms: ${condition}\n${this.logged.join("\n")}`);
      await this.world.advance(50);
    }
  }

  /** Lets time pass until a promise settles. */
  async finish<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => isSettled = true);
    await this.until(() => isSettled);
    return await promise;
  }
}

/** Waits in the virtual time of a member, and forever if that crashes meanwhile. */
export function elapse(cluster: Cluster, ms: number): Promise<void> {
  return new Promise((resolve) =>
    internalsOf(cluster, "wait").onStart(({ clock }) =>
      clock.setTimer(ms, () => cluster.health.failed || resolve())
    )
  );
}
