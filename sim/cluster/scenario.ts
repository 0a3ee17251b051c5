/**
 * Workloads for simulated clusters. Each is a file in `scenarios/` that exports `scenario`.
 *
 * @module
 */
import type { State } from "../../cluster/coordination/core/state.ts";
import type { ClusterOptions } from "../../cluster/options.ts";
import type { Strategy, StrategyOptions } from "../../cluster/coordination/strategy.ts";
import type { Prng, Streams } from "../../kit/pure/prng.ts";
import type { SimDisk } from "../disk/disk.ts";
import type { ClusterBug } from "../planted/cluster.ts";
import type { Process } from "./process.ts";
import type { ClusterWorld, Slot } from "./world.ts";
import type { SimulatedHost } from "../../cluster/coordination/coordination.ts";
import type { SimProcess } from "../../cluster/coordination/memory/process.ts";

/** An application on all members of one world, with its checks. A returned string is a violation. */
export interface Workload {
  /** Returns extra options for a member. Call `process()` only after the member is created. */
  options?(process: () => Process, random: Prng, slot: Slot): Partial<ClusterOptions>;
  /** Gives a member `thread: true`. `sim` is then its engine. */
  thread?(sim: SimProcess, random: Prng): SimulatedHost["thread"];
  /** Gives a member's process a disk of the workload's own, in place of one of the world's. */
  disk?(slot: Slot, sim: SimProcess, random: Prng): SimulatedHost["openDisk"];
  /** Those disks, by address. */
  dataDisks?(): ReadonlyMap<string, SimDisk>;
  /** Whether a process runs a history of its own, to which the cluster's invariants do not apply. */
  isApart?(process: Process): boolean;
  /** Gives the members the leases of those that are mounted on Deno. */
  readonly hasSlowHops?: boolean;
  /** Called before a member starts. */
  attach?(process: Process, random: Prng): void;
  /** A member has started. A rejection is a violation. */
  run?(process: Process, random: Prng): unknown;
  /** Whether a member's failed start, or its stop for a successor, is correct. */
  expectsRefusal?(process: Process, error: unknown): boolean;
  /** A member observed a state. */
  committed?(state: State, process: Process): void;
  /** A member logged an error. */
  loggedError?(process: Process, message: string, error: unknown): void;
  /** A process was killed. */
  killed?(process: Process): void;
  /** Called after every instant, so it must be cheap. */
  checkInvariants?(): string | undefined;
  /** Called when the fault phase ends. */
  endFaults?(): void;
  /** The reasons for which a member may be degraded in a cluster that has converged. */
  readonly expectedReasons?: RegExp;
  /** Describes unfinished work, which is a violation only if it never finishes. */
  unsettled?(): string | undefined;
  /** Runs the final checks on a healthy cluster, while virtual time advances. */
  finish?(): Promise<string | undefined> | string | undefined;
  /** The deadline of `finish`, in virtual milliseconds. @default {60000} */
  readonly finishMs?: number;
}

/** Workloads, and the bugs that they must find. Leaderships, states and events are checked in every scenario. */
export interface Scenario {
  /** Creates the workloads of one seed. */
  workloads(world: ClusterWorld): readonly Workload[];
  /** The smallest number of machines, up to 10. @default {3} */
  readonly minMembers?: number;
  /** Draws the number of machines, up to 10. @default {mostly 3 to 6} */
  members?(streams: Streams): number;
  /** Draws the number of machines that all members list as their seeds. @default {3} */
  seeds?(streams: Streams): number;
  /** The fraction of seeds in which members have disks. @default {0.35} */
  readonly diskChance?: number;
  /** The duration of the random faults, in virtual milliseconds. @default {12000} */
  readonly faultsMs?: number;
  /** The share of its operations that a campaign must check, where that is below 95 %. */
  readonly checkedTarget?: { readonly percent: number; readonly reason: string };
  /** Creates the coordination strategy of one process. @default {Raft} */
  strategy?(options: StrategyOptions, process: Process, world: ClusterWorld): Strategy | undefined;
  /** Paths in patches are relative to the repository's root. */
  readonly bugs?: readonly ClusterBug[];
}

export const DEFAULT_SCENARIO = "members";

/** Loads a scenario. @throws {RangeError} When the name is unknown. */
export async function scenarioNamed(name: string = DEFAULT_SCENARIO): Promise<Scenario> {
  const names = await scenarioNames();
  if (!names.includes(name)) {
    throw new RangeError(
      `Cannot simulate as 'scenario' must be one of ${names.join(", ")}: current value is ${name}`,
    );
  }
  return (await import(new URL(`./scenarios/${name}.ts`, import.meta.url).href)).scenario;
}

/** The names of all scenarios, sorted. */
export async function scenarioNames(): Promise<readonly string[]> {
  const { readdir } = await import("node:fs/promises");
  return (await readdir(new URL("./scenarios/", import.meta.url)))
    .filter((file) => !file.endsWith("_test.ts")).map((file) => file.replace(/\.ts$/, "")).sort();
}
