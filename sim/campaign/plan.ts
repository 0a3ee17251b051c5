/**
 * A plan describes a run as data. It is generated from a seed, and can be replayed and shrunk.
 *
 * @module
 */
import type { Settings } from "../protocol.ts";

/** A scheduled fault. */
export interface Action {
  /** Position in the original plan, which shrinking preserves. */
  readonly id: number;
  /** The fault's name. */
  readonly fault: string;
  /** Start time in virtual milliseconds. */
  readonly atMs: number;
  /** Duration, or 0 for an instantaneous fault. */
  readonly forMs: number;
  readonly details: Details;
}

/** Fault-specific parameters. */
export type Details = { readonly [name: string]: number | readonly number[] };

/** The complete description of a run. */
export interface Plan {
  /** Seeds all randomness within the run. */
  readonly seed: number;
  /** The protocol's name. */
  readonly protocol: string;
  /** The node count, if it was specified explicitly. */
  readonly requestedNodes?: number;
  /** The cap on the node count, if the generated count exceeded it. */
  readonly maxNodes?: number;
  /** Node count of the main cluster. */
  readonly nodes: number;
  /** Settings of the protocol. */
  readonly settings: Settings;
  /** Minimum and maximum one-way latency. */
  readonly latencyMs: readonly [number, number];
  /** Time between two rejoin rounds. */
  readonly rejoinIntervalMs: number;
  /** Maximum packets queued for a paused process. Further packets are dropped. */
  readonly maxWaitingPackets: number;
  /** Whether the cluster starts as two halves that discover each other later. */
  readonly splitStart: boolean;
  /** The faults, ordered by start time. */
  readonly actions: readonly Action[];
  /** The time at which all faults end and recovery begins. */
  readonly quietAtMs: number;
}

/** Summarizes a plan in one line. */
export function describePlan(plan: Plan): string {
  const {
    seed,
    protocol,
    nodes,
    latencyMs,
    rejoinIntervalMs,
    maxWaitingPackets,
    splitStart,
    actions,
    quietAtMs,
  } = plan;
  const counts = new Map<string, number>();
  for (const { fault } of actions) counts.set(fault, (counts.get(fault) ?? 0) + 1);
  const faults = [...counts].sort(([a], [b]) => a < b ? -1 : 1).map(([fault, count]) =>
    `${fault}×${count}`
  );
  const settings = Object.entries(plan.settings).map(([name, value]) => `${name}=${value}`);
  return `seed=${seed} protocol=${protocol} nodes=${nodes} ${settings.join(" ")} latencyMs=${
    latencyMs.join("…")
  } ` +
    `rejoinMs=${rejoinIntervalMs} inbox=${maxWaitingPackets} splitStart=${splitStart} quietAtMs=${quietAtMs} ` +
    `faults=[${faults.join(" ")}]`;
}
