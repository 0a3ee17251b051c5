import { Application } from "../application.ts";
import type { Scenario } from "../scenario.ts";
import { storeBugs } from "../store/bugs.ts";
import { bursts } from "../store/bursts.ts";
import { StoreClients } from "../store/clients.ts";
import { CommittedChanges } from "../store/committed_changes.ts";
import { DiskFaults } from "../store/disk_faults.ts";
import { majorityLoss } from "../store/majority_loss.ts";
import { mixedVersions } from "../store/mixed_versions.ts";
import { assertedStoreBugs } from "../../planted/assertions.ts";

/** Store clients on every member, usually with persistence and sometimes with application hooks. */
export const scenario: Scenario = {
  diskChance: 0.6,
  workloads(world) {
    const withHooks = world.chance(0.15);
    const faults = new DiskFaults(world, withHooks);
    return [
      mixedVersions(world),
      ...withHooks ? [new Application(world)] : [],
      faults,
      bursts(world),
      majorityLoss(world),
      new StoreClients(world, (process) => faults.onResponse(process)),
      new CommittedChanges(world),
    ];
  },
  bugs: [...storeBugs, ...assertedStoreBugs],
};
