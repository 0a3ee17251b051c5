import type { Cluster } from "../../../cluster/mod.ts";
import { keyIn } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** Writes continuously during a replica's snapshot transfer and promotion, which clients alone would hardly ever hit. */
export function bursts(world: ClusterWorld): Workload {
  let remaining = 3;
  const write = async (cluster: Cluster, partition: number) => {
    const key = keyIn(partition);
    for (let i = 0; i < 40 && cluster.partitions[partition]!.adding?.live; i++) {
      await cluster.store("bursts").set(key, i);
    }
  };
  return {
    run(process) {
      process.cluster.addEventListener("partitionChange", ({ detail: { after } }) => {
        if (!after.leader?.self || !after.adding?.live || remaining === 0 || !world.chance(0.3)) {
          return;
        }
        remaining--;
        queueMicrotask(() => write(process.cluster, after.id).catch(() => {})); // the member may stop
      });
    },
  };
}
