import { Application } from "../application.ts";
import type { Scenario } from "../scenario.ts";
import { storeBugs } from "../store/bugs.ts";
import { bursts } from "../store/bursts.ts";
import { StoreClients } from "../store/clients.ts";
import { CommittedChanges } from "../store/committed_changes.ts";
import { DiskFaults } from "../store/disk_faults.ts";
import { majorityLoss } from "../store/majority_loss.ts";
import type { ClusterWorld } from "../world.ts";

/** Clients of a store on every member, mostly with disks, and now and then beside hooks. */
export const scenario: Scenario = {
  diskChance: 0.6,
  workloads(world) {
    const withHooks = world.chance(0.15);
    const faults = new DiskFaults(world, withHooks);
    // Some clusters stay at an older protocol level, and some are upgraded by their restarts.
    const upgradeMs = world.chance(0.7) ? -1 : world.chance(0.5) ? 2_000 : Infinity;
    const oldLevel = world.chance(0.5) ? 1 : 2;
    return [
      {
        options: () => ({ maxProtocol: world.time.nowMs <= upgradeMs ? oldLevel : 3 }),
        // An old release that was never a member is refused by a cluster of new ones.
        expectsRefusal: ({ state }, error) =>
          state === undefined && `${error}`.includes(`supports at most ${oldLevel}:`),
        calm: () => upgradeRefused(world),
      },
      ...withHooks ? [new Application(world)] : [],
      faults,
      bursts(world),
      majorityLoss(world),
      new StoreClients(world, (process) => faults.onResponse(process)),
      new CommittedChanges(world),
    ];
  },
  bugs: storeBugs,
};

/** Does what health tells an operator to do: upgrades a member that was evicted before the level rose. */
function upgradeRefused(world: ClusterWorld): void {
  for (const process of [...world.living.values()]) {
    if (!process.cluster.health.reasons.some((reason) => reason.includes("'maxProtocol'"))) {
      continue;
    }
    world.kill(process);
    world.start(process);
  }
  world.time.at(world.time.nowMs + 1_000, () => upgradeRefused(world));
}
