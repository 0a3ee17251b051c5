import type { State } from "../../cluster/coordination/core/state.ts";
import type { MemberRuntime } from "../../cluster/member/member_runtime.ts";
import { engineInternalsOf, internalsOf } from "../../cluster/member/internals.ts";
import type { Cluster } from "../../cluster/mod.ts";
import type { LocalReplica } from "../../cluster/store/server/replicas.ts";
import type { ClusterSummary } from "../../cluster/coordination/core/bootstrap/hello.ts";
import type { RaftStrategy } from "../../cluster/coordination/raft/raft_strategy.ts";
import type { Strategy } from "../../cluster/coordination/strategy.ts";
import type { SimProcess } from "../../cluster/coordination/memory/process.ts";
import { partitioner } from "../../cluster/coordination/placement/mod.ts";

/** A running or stopped member process. */
export interface Process {
  readonly name: string;
  readonly addr: string;
  /** The initial weight. */
  readonly weight: number;
  readonly sim: SimProcess;
  readonly cluster: Cluster;
  /** The application's data, by partition. */
  readonly data: Map<number, PartitionData>;
  /** Its coordination strategy; `undefined` before its start. */
  strategy: Strategy | undefined;
  /** The latest state that it applied. */
  state: State | undefined;
  /** Whether shutdown was requested. */
  closing: boolean;
  /** The incarnation that was drained. */
  drained: string | undefined;
  /** The time since which the process has been running and reachable. */
  healthySinceMs: number;
  /** The end of its latest pause. */
  pausedUntilMs: number;
  /** When a random fault last set its wall clock back. */
  clockSetBackMs?: number;
  /** The calls in progress. */
  readonly calls: Set<string>;
}

/** The data of one partition. */
export interface PartitionData {
  /** Identifies the empty start from which this data descends. */
  readonly generation: number;
  readonly sinceMs: number;
}

/** The timeouts of simulated clusters, in virtual milliseconds. */
export const TIMES = Object.freeze({
  leaseMs: 1_000,
  evictAfterMs: 4_000,
  drainTimeoutMs: 5_000,
  maxBlockMs: 8_000,
});

/** Number of partitions in a simulated cluster. */
export const PARTITIONS = 8;
/** Replicas per partition. */
export const REPLICAS = 3;

/** The partition of a key. */
export const partitionOf: (key: string) => number = partitioner(PARTITIONS, "xxh64");

/** Returns a key that starts with `prefix` and maps to the partition. */
export function keyIn(partition: number, prefix = ""): string {
  let suffix = 0;
  while (partitionOf(prefix + suffix) !== partition) suffix++;
  return prefix + suffix;
}

/** Waits on a process's clock. Never resolves if the process is killed. */
export function sleep({ sim }: Pick<Process, "sim">, ms: number): Promise<void> {
  return new Promise((resolve) => void sim.clock.setTimer(ms, resolve));
}

/** Calls back once a member has its engine, which with a thread is not there before the start. */
export function onEngineStart(cluster: Cluster, attach: (runtime: MemberRuntime) => void): void {
  internalsOf(cluster, "inspect").onStart(() =>
    engineInternalsOf(cluster, "inspect").onStart(attach)
  );
}

/** Returns the member's runtime, or `undefined` before it starts. */
export function runtimeOf({ cluster }: Process): MemberRuntime | undefined {
  let found: MemberRuntime | undefined;
  onEngineStart(cluster, (runtime) => found = runtime);
  return found;
}

/** What a process knows of its Raft cluster; `undefined` with another strategy. */
export function summaryOf({ strategy }: Process): ClusterSummary | undefined {
  return (strategy as RaftStrategy | undefined)?.summary;
}

/** The id of the Raft cluster to which a process belongs, even before it has that cluster's state. */
export function generationOf(process: Process): string | undefined {
  return summaryOf(process)?.id;
}

/** The replica of a partition in a process, unless its snapshot transfer is unfinished. */
export function replicaOf(process: Process, partition: number): LocalReplica | undefined {
  const held = runtimeOf(process)?.persistence.replicas.get(partition);
  return held?.replica.isComplete === true ? held : undefined;
}
