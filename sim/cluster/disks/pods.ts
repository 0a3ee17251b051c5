import type { Process } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld, Slot } from "../world.ts";
import type { Machines } from "./machines.ts";

/** `close` and `leave` are clean stops. After `kill` the unsynced writes survive, and after `power` they may not. */
export type Stop = "close" | "leave" | "kill" | "power";

/** Starts and stops members, and restarts those that fail for an accepted reason, as a kubelet does. */
export class Pods implements Workload {
  readonly #world: ClusterWorld;
  readonly #machines: Machines;
  /** The latest process of each member that is meant to run. */
  readonly #wanted = new Map<string, Process>();
  /** The errors with which a member may fail now, by its name. */
  readonly acceptedErrors: Map<string, RegExp> = new Map();

  constructor(world: ClusterWorld, machines: Machines) {
    this.#world = world;
    this.#machines = machines;
  }

  attach(process: Process): void {
    this.#wanted.set(process.name, process);
  }

  expectsRefusal(process: Process, error: unknown): boolean {
    const world = this.#world;
    if (!this.acceptedErrors.get(process.name)?.test(`${error}`)) return false;
    world.report(`fails ${process.name}: ${error}`);
    void world.wait(200 + 2_000 * world.random()).then(() => {
      if (this.#wanted.get(process.name) !== process) return;
      this.#kill(process);
      world.start(process);
    });
    return true;
  }

  start(slot: Slot): void {
    if (!this.#wanted.has(slot.name)) this.#world.start(slot);
  }

  async stop(slot: Slot, how: Stop): Promise<void> {
    const world = this.#world;
    const process = this.#wanted.get(slot.name);
    if (process === undefined) return;
    this.#wanted.delete(slot.name);
    world.report(`stops-by-${how} ${slot.name}`);
    while ((how === "close" || how === "leave") && world.living.has(slot.addr)) {
      // A paused process begins its shutdown once it has resumed.
      world.end(process, how);
      await world.wait(20);
    }
    this.#kill(process);
    if (how === "power") this.#machines.volumeOf(slot).losePower();
  }

  #kill(process: Process): void {
    if (this.#world.living.has(process.addr)) this.#world.kill(process);
    else process.sim.kill();
  }
}
