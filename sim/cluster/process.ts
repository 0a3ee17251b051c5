import type { State } from "../../coordination/core/state.ts";
import type { MemberRuntime } from "../../cluster/member_runtime.ts";
import { internalsOf } from "../../cluster/internals.ts";
import type { Cluster } from "../../cluster/mod.ts";
import type { HeldCopy } from "../../store/copies.ts";
import type { Strategy } from "../../coordination/strategy.ts";
import type { SimProcess } from "../../coordination/memory/process.ts";
import { partitioner } from "../../coordination/placement/mod.ts";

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

/** The partition of a key. */
export const partitionOf: (key: string) => number = partitioner(PARTITIONS, "xxh64");

/** A key of a partition that begins with `prefix`. */
export function keyIn(partition: number, prefix = ""): string {
  let suffix = 0;
  while (partitionOf(prefix + suffix) !== partition) suffix++;
  return prefix + suffix;
}

/** Waits on the clock of a process: for ever, if that is killed. */
export function sleep({ sim }: Process, ms: number): Promise<void> {
  return new Promise((resolve) => void sim.clock.setTimer(ms, resolve));
}

/** `undefined` before the member starts. */
export function engineOf({ cluster }: Process): MemberRuntime | undefined {
  let found: MemberRuntime | undefined;
  internalsOf(cluster, "look").onStart((runtime) => found = runtime);
  return found;
}

/** The replica of a partition in a process, unless its snapshot transfer is unfinished. */
export function replicaOf(process: Process, partition: number): HeldCopy | undefined {
  const held = engineOf(process)?.persistence.copies.get(partition);
  return held?.copy.whole === true ? held : undefined;
}
