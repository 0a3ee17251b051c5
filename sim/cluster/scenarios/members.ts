import { clusterBugs } from "../../planted/cluster.ts";
import { Application } from "../application.ts";
import { Clients } from "../clients.ts";
import type { Scenario, Workload } from "../scenario.ts";
import { SettingWriters } from "../setting_writers.ts";
import type { ClusterWorld } from "../world.ts";

/** Members alone, with hooks that copy data, with a setting, or with clients of a store. */
export const scenario: Scenario = {
  workloads: (world) => [
    ...world.chance(0.5) ? [new Application(world, 1 + world.int(3))] : [],
    ...world.chance(0.25) ? [new SettingWriters(world)] : [],
    ...world.chance(0.05) ? [storeClients(world)] : [],
  ],
  bugs: clusterBugs,
};

function storeClients(world: ClusterWorld): Workload {
  const clients = new Clients(() => world.time.nowMs);
  return {
    run: (process, random) => clients.run(process, random),
    committed: (state) => clients.committed(state),
    async finish() {
      await Promise.all([...world.living.values()].map((process) => clients.readAll(process)));
      world.counts["answers"] = clients.answers;
      return clients.violation();
    },
  };
}
