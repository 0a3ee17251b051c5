import { clusterBugs } from "../../planted/cluster.ts";
import { Application } from "../application.ts";
import type { Scenario } from "../scenario.ts";
import { SettingWriters } from "../setting_writers.ts";
import { StoreCallers } from "../store/clients.ts";

/** Members alone, with hooks that copy data, with a setting, or with clients of a store. */
export const scenario: Scenario = {
  workloads: (world) => [
    ...world.chance(0.5) ? [new Application(world, 1 + world.int(3))] : [],
    ...world.chance(0.25) ? [new SettingWriters(world)] : [],
    ...world.chance(0.05) ? [new StoreCallers(world)] : [],
  ],
  bugs: clusterBugs,
};
