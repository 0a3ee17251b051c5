import { keyIn } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** After recovery, moves a leader between two entries of its scan, which random faults rarely do. */
export function scanHandoff(world: ClusterWorld): Workload {
  return {
    async finish() {
      const [key, other] = [keyIn(0, "a"), keyIn(0, "b")];
      const leader = [...world.living.values()].find(({ cluster }) => cluster.isLeader(key));
      const successor = leader?.cluster.replicas(key).find(({ self }) => !self);
      if (leader === undefined || successor === undefined) return undefined;
      const store = leader.cluster.store("scanned");
      await Promise.all([store.set(key, 1), store.set(other, 2)]);
      for await (const [found] of store.entries({ led: true })) {
        if (!leader.cluster.isLeader(found)) {
          return `entries({ led }) yields ${found} on ${leader.name} after a handoff`;
        }
        await leader.cluster.transferLeadership(key, successor.name);
        world.count("scanHandoffs");
      }
      return undefined;
    },
  };
}
