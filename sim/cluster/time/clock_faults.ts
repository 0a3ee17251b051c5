import type { Prng } from "../../../kit/pure/prng.ts";
import { type Process, TIMES } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";

export const HOUR_MS = 3_600_000;
const EPOCH_MS = Date.UTC(2030, 0, 1);
const ERRORS_MS = [HOUR_MS, HOUR_MS, 60_000, -60_000, -HOUR_MS];

/**
 * Gives a minority of the machines wrong wall clocks, from their boot or by a step, and suspends all
 * machines together. It owns the wall clocks, so `setWall` has no effect.
 */
export class ClockFaults implements Workload {
  /** The real time that all machines have slept, for which no virtual time passes. */
  sleptMs: number = 0;
  /** Called as the first thing in each process that resumes from a suspend of all. */
  readonly resumeListeners: Set<(process: Process) => void> = new Set();
  readonly #world: ClusterWorld;
  readonly #random: Prng;
  /** By address, since a machine's clock outlasts its processes. */
  readonly #steps = new Map<string, { readonly atMs: number; readonly errorMs: number }[]>();

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#random = world.streams.named("clocks");
    if (this.#random() < 0.5) this.#step();
    this.#schedule();
  }

  /** The time that a right clock shows. */
  get trueMs(): number {
    return EPOCH_MS + this.#world.time.nowMs + this.sleptMs;
  }

  /** How far a machine's clock is ahead. */
  errorMsOf({ addr }: Slot): number {
    return this.#steps.get(addr)?.at(-1)?.errorMs ?? 0;
  }

  /** The successive errors of a machine's clock, from a virtual time until now. */
  errorsMsSince({ addr }: Slot, sinceMs: number): readonly number[] {
    const steps = [{ atMs: -Infinity, errorMs: 0 }, ...this.#steps.get(addr) ?? []];
    return steps.slice(steps.findLastIndex(({ atMs }) => atMs < sinceMs))
      .map(({ errorMs }) => errorMs);
  }

  attach(process: Process): void {
    process.sim.wallMs = () => this.trueMs + this.errorMsOf(process);
  }

  endFaults(): void {
    for (const slot of this.#world.slots) this.#repair(slot);
  }

  /** Steps a clock, unless its process is paused: a step back would hide a suspend from its lease. */
  set(slot: Slot, errorMs: number): void {
    const world = this.#world, process = world.living.get(slot.addr);
    if (process !== undefined && world.time.nowMs <= process.pausedUntilMs + 1) return;
    world.report(`offsets the clock of ${slot.name} by ${errorMs}`);
    if (process && errorMs < this.errorMsOf(slot)) process.clockSetBackMs = world.time.nowMs;
    const step = { atMs: world.time.nowMs, errorMs };
    this.#steps.set(slot.addr, [...this.#steps.get(slot.addr) ?? [], step]);
  }

  /** Suspends all machines. They resume together, or one by one. */
  suspendAll(): void {
    const forMs = this.#pick([90_000, 8 * HOUR_MS]);
    const spreadMs = this.#pick([0, 0, 3 * TIMES.leaseMs]);
    this.#world.report(`hibernates all for ${forMs}, and wakes them within ${spreadMs}`);
    for (const process of this.#world.living.values()) {
      this.#world.pause(process, 1 + spreadMs * this.#random(), true);
      for (const listener of this.resumeListeners) process.sim.run(() => listener(process));
    }
    this.sleptMs += forMs;
  }

  #schedule(): void {
    this.#world.after(1_000 + 6_000 * this.#random(), () => {
      if (this.#random() < 0.3) this.suspendAll();
      else this.#step();
      this.#schedule();
    });
  }

  #step(): void {
    const { slots } = this.#world;
    const wrong = slots.filter((slot) => this.errorMsOf(slot) !== 0);
    if (wrong.length < (slots.length < 5 ? 1 : 2)) {
      this.set(this.#pick(slots), this.#pick(ERRORS_MS));
    } else this.set(this.#pick(wrong), 0);
  }

  #repair(slot: Slot): void {
    if (this.errorMsOf(slot) === 0) return;
    const { time } = this.#world;
    this.set(slot, 0);
    if (this.errorMsOf(slot) !== 0) time.at(time.nowMs + 100, () => this.#repair(slot));
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)]!;
  }
}
