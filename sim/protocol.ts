/**
 * The interface between the simulator and a protocol, with or without a planted bug.
 *
 * @module
 */
import type { GossipStrategy } from "../gossip/strategy.ts";
import type { Prng } from "../kit/pure/prng.ts";
import type { Cluster } from "./cluster.ts";
import type { Fault } from "./fault.ts";
import type { Watcher } from "./observation.ts";
import type { Plan } from "./campaign/plan.ts";
import type { Outcome } from "./campaign/run.ts";
import type { SituationCounter } from "./campaign/situations.ts";

/** Protocol settings as plain data, so that plans can be printed and replayed. */
export type Settings = { readonly [name: string]: string | number | boolean };

/** Time bounds derived from a run's settings. */
export interface Bounds {
  /** Maximum time from the end of the faults to convergence. */
  recoveryMs(
    world: { readonly names: number; readonly rejoinIntervalMs: number },
  ): number;
  /** Time from convergence until the broadcast queues are empty. */
  drainMs(names: number): number;
  /** Maximum time for which an event can affect failure detection, if no process pauses. */
  faultWindowMs(nodes: number): number;
  /** Maximum time before a node gossips a false suspicion, or one whose refutation it missed. */
  staleSuspicionMs(nodes: number): number;
}

/** The inputs of a protocol's watchers. */
export interface Scene {
  readonly cluster: Cluster;
  /** The settings generated for this run. */
  readonly settings: Settings;
  /** The run's coverage counters. */
  readonly situations: SituationCounter;
}

/** A watcher that can also report work that must finish after convergence. */
export interface ProtocolWatcher extends Watcher {
  /** Returns any unfinished work, with the invariant that it violates if it never finishes. */
  unsettled?(): { readonly invariant: string; readonly detail: string } | undefined;
}

/** The parameters that a protocol's charts vary. */
export interface ChartSettings {
  /** The baseline settings. */
  readonly base: Settings;
  /** The failure detector setting that trades detection time against false positives. */
  readonly sensitivity: {
    readonly xLabel: string;
    /**
     * An optional note on why the lines of the detection chart overlap.
     */
    readonly coincide?: string;
    readonly points: readonly {
      readonly line: string;
      readonly x: number;
      readonly settings: Settings;
    }[];
  };
}

/** The inputs for generating plans and evaluating campaigns. */
export interface Drawable {
  /** The name used on the command line and in plans. */
  readonly name: string;
  /** The available faults. Append new ones, because seeds select them by position. */
  readonly faults: readonly Pick<Fault, "name" | "weight" | "draw">[];
  /** The situations that a campaign must reach to have adequate coverage. */
  readonly situations: readonly string[];
  /** Generates the settings for a cluster size, and the fault duration in virtual milliseconds. */
  draw(random: Prng, nodes: number): { readonly settings: Settings; readonly runMs: number };
}

/** A protocol that runs plans in its own simulated environment. */
export interface WorldProtocol extends Drawable {
  /** Chooses the node count. */
  nodes(random: Prng): number;
  /** Earliest start of a fault, in virtual milliseconds. */
  readonly startMs: number;
  /** Runs a plan to completion, deterministically. */
  run(plan: Plan): Outcome;
}

/** Any protocol that the simulator can run. */
export type AnyProtocol = Protocol | WorldProtocol;

/** The simulator's adapter for a gossip protocol. */
export interface Protocol extends Drawable {
  /** The faults that apply to this protocol. */
  readonly faults: readonly Fault[];
  /** Chooses the node count. @default {3 to 1,000, usually small} */
  nodes?(random: Prng): number;
  /** The protocol with these settings. */
  strategy(settings: Settings): GossipStrategy;
  /**
   * Adapts another build of the protocol. By default that build is used unchanged.
   */
  made?(make: (settings: Settings) => GossipStrategy): (settings: Settings) => GossipStrategy;
  /** Whether a packet has a checksum. Packets without one are truncated but never altered. */
  checksummed(packet: Uint8Array): boolean;
  /** Bounds for these settings. */
  bounds(settings: Settings): Bounds;
  /** The measurements for `--report`. */
  readonly charts: ChartSettings;
  /** Creates the protocol's coverage counters, followed by its invariants. */
  watch(scene: Scene): readonly ProtocolWatcher[];
}
