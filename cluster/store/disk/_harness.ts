import { Streams } from "../../../kit/pure/prng.ts";
import { KeptStores } from "../../../sim/cluster/kept_stores.ts";
import { coordination, insideOf } from "../../coordination.ts";
import type { Engine } from "../../engine.ts";
import { internalsOf } from "../../internals.ts";
import { Cluster, type ClusterOptions, memory, type MemoryCoordination } from "../../mod.ts";
import { RaftStrategy } from "../../raft/mod.ts";

/** Members in virtual time, each name with a simulated disk. `said` collects errors in the log, and lost partitions. */
export function withDisks(options: Partial<ClusterOptions> = {}): {
  world: MemoryCoordination;
  disks: Map<string, KeptStores>;
  said: string[];
  join: (name: string, more?: Partial<ClusterOptions>) => Promise<Cluster>;
} {
  const world = memory();
  const random = new Streams(1).named("disks");
  const disks = new Map<string, KeptStores>();
  const said: string[] = [];
  const inside = insideOf(world)!;
  const onDisks = coordination("raft", {
    durable: true,
    load: () =>
      Promise.resolve((around) =>
        new RaftStrategy({ ...around, leaseMs: 2_500, stores: disks.get(around.name)! })
      ),
    place: (name) => ({
      ...inside.place!(name),
      openJournal: disks.get(name!)!.data.opener(random),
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
    if (!disks.has(name)) disks.set(name, new KeptStores());
    const all = { name, coordination: onDisks, partitions: 6, logger, ...options, ...more };
    const cluster = await Cluster.join(all);
    cluster.addEventListener("partitionLost", () => said.push("partitionLost"));
    return cluster;
  };
  return { world, disks, said, join };
}

export const engineIn = (cluster: Cluster): Engine => internalsOf(cluster, "look").running("look");
