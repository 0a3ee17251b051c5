import type { Prng } from "../kit/pure/prng.ts";
import type { Cluster } from "./cluster.ts";
import type { Details } from "./campaign/plan.ts";
import type { NetworkConditions } from "./network/conditions.ts";

/** Limits for generating a fault. */
export interface Scope {
  /** Node count of the main cluster. */
  readonly nodes: number;
  /** Maximum duration of a fault. */
  readonly maxDurationMs: number;
}

/** The randomly chosen parameters of a fault. */
export interface Drawn {
  /** Duration, or 0 for an instantaneous fault. */
  readonly forMs: number;
  /**
   * Fault-specific parameters. Slot numbers are below `Scope.nodes`, and are taken modulo the node
   * count in a shrunk run.
   */
  readonly details: Details;
}

/** The target of a network fault. */
export interface NetworkSite {
  /** The network and the current time in microseconds. */
  readonly cluster: {
    readonly network: { readonly conditions: NetworkConditions };
    readonly now: number;
  };
  /** Node count of the main cluster, whose slots start at 0. */
  readonly nodes: number;
}

/** The target of a fault that also affects processes. */
export interface Site extends NetworkSite {
  readonly cluster: Cluster;
  readonly nodes: number;
  /** Randomness for choices that the plan does not record. */
  readonly random: Prng;
  /** Starts a process on a free slot and joins it, unless the run has ended. */
  readonly boot: (slot: number, options?: { readonly address?: string }) => void;
  /** The slots that should be running after all faults end. */
  readonly wanted: Set<number>;
  /** Schedules a callback, which is skipped if the run has ended. */
  readonly later: (ms: number, run: () => void) => void;
}

/** A kind of fault that the simulator can inject. */
export interface Fault<Place extends NetworkSite = Site> {
  /** Its name in plans and reports. */
  readonly name: string;
  /** Relative probability of choosing this fault. @default {1} */
  readonly weight?: number;
  /** Chooses random parameters. */
  draw(random: Prng, scope: Scope): Drawn;
  /** Injects the fault, and may return a function that ends it. */
  begin(site: Place, drawn: Drawn): (() => void) | void;
}

/** Reads a numeric parameter, defaulting to 0. */
export function numberOf(details: Details, name: string): number {
  const value = details[name];
  return typeof value === "number" ? value : 0;
}

/** Reads a list parameter, defaulting to an empty list. */
export function listOf(details: Details, name: string): readonly number[] {
  const value = details[name];
  return typeof value === "object" ? value : [];
}
