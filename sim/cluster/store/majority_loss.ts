import { nameOf } from "../../../cluster/coordination/core/state.ts";
import { restart } from "../targeted_faults.ts";
import { replicaOf } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** Restarts all members but a leader and its lagging replica, so that the re-bootstrapped cluster must choose between the two. */
export function majorityLoss(world: ClusterWorld): Workload {
  let isArmed = world.disks === undefined && world.slots.length >= 5 && world.chance(0.5);
  const named = (member = "") => world.living.values().find(({ name }) => name === nameOf(member));
  return {
    committed({ partitions }) {
      for (const [partition, { leader, lagging: behind }] of isArmed ? partitions.entries() : []) {
        const spared = [named(leader?.member), named(behind[0]?.member)];
        const [current, lagging] = spared.map((one) =>
          one && replicaOf(one, partition)?.replica.log
        );
        if (
          current === undefined || lagging === undefined || lagging.lastIndex >= current.commitIndex
        ) {
          continue;
        }
        isArmed = false;
        return world.after(0, () => {
          const others = [...world.living.values()].filter((one) => !spared.includes(one));
          world.report(`restarts ${others.map(({ name }) => name)} while a replica lags`);
          for (const process of others) restart(world, process);
        });
      }
    },
  };
}
