import type { State } from "../../cluster/core/state.ts";
import type { Cluster } from "../../cluster/mod.ts";
import type { Strategy } from "../../cluster/strategy.ts";
import type { SimProcess } from "../../cluster/world/process.ts";

/** One process that is, or was, a member. */
export interface Process {
  readonly name: string;
  readonly addr: string;
  /** The share that it was started with. */
  readonly weight: number;
  readonly sim: SimProcess;
  readonly cluster: Cluster;
  /** Partitions whose data it has. */
  readonly data: Map<number, Copy>;
  /** What decides in it; `undefined` before its start. */
  strategy: Strategy | undefined;
  /** The latest state that it was told of. */
  state: State | undefined;
  /** Whether its end was asked for. */
  closing: boolean;
  /** Its life when it was emptied for good. */
  drained: string | undefined;
  /** Since when it could run and be reached. */
  calmSinceMs: number;
  /** Until when it stands still. */
  pausedUntilMs: number;
  /** Calls that have not ended. */
  readonly calls: Set<string>;
}

/** The data of one partition. */
export interface Copy {
  /** Which beginning of the partition it comes from. */
  readonly beginning: number;
  readonly sinceMs: number;
}

/** Lease, eviction and other times of the clusters that are played, virtual milliseconds. */
export const TIMES = Object.freeze({ leaseMs: 1_000, evictAfterMs: 4_000, drainTimeoutMs: 5_000 });

/** How many partitions they have. */
export const PARTITIONS = 8;
/** Copies of each. */
export const REPLICAS = 3;
