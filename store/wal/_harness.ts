import { Streams } from "../../kit/pure/prng.ts";
import { PersistentStorage } from "../../sim/cluster/persistent_storage.ts";
import { backendOf, coordination } from "../../coordination/coordination.ts";
import type { MemberRuntime } from "../../cluster/member_runtime.ts";
import { internalsOf } from "../../cluster/internals.ts";
import {
  Cluster,
  type ClusterOptions,
  memory,
  type MemoryCoordination,
} from "../../cluster/mod.ts";
import { RaftStrategy } from "../../coordination/raft/mod.ts";

/** Members in virtual time, each name with a simulated disk. `said` collects errors in the log, and lost partitions. */
export function withDisks(options: Partial<ClusterOptions> = {}): {
  world: MemoryCoordination;
  disks: Map<string, PersistentStorage>;
  said: string[];
  join: (name: string, more?: Partial<ClusterOptions>) => Promise<Cluster>;
} {
  const world = memory();
  const random = new Streams(1).named("disks");
  const disks = new Map<string, PersistentStorage>();
  const said: string[] = [];
  const inside = backendOf(world)!;
  const onDisks = coordination("raft", {
    durable: true,
    load: () =>
      Promise.resolve((around) =>
        new RaftStrategy({ ...around, leaseMs: 2_500, stores: disks.get(around.name)! })
      ),
    simulatedHost: (name) => ({
      ...inside.simulatedHost!(name),
      openDisk: disks.get(name!)!.data.opener(random),
    }),
  });
  const silent = () => {};
  const logger = {
    debug: silent,
    info: silent,
    warn: silent,
    error: (text: string) => said.push(text),
  };
  const join = async (name: string, more: Partial<ClusterOptions> = {}) => {
    if (!disks.has(name)) disks.set(name, new PersistentStorage());
    const all = { name, coordination: onDisks, partitions: 6, logger, ...options, ...more };
    const cluster = await Cluster.join(all);
    cluster.addEventListener("partitionLost", () => said.push("partitionLost"));
    return cluster;
  };
  return { world, disks, said, join };
}

export const runtimeOf = (cluster: Cluster): MemberRuntime =>
  internalsOf(cluster, "look").running("look");
