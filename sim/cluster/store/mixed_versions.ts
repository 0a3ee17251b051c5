import { MAX_PROTOCOL } from "../../../cluster/coordination/core/levels.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";

/** Some clusters stay at an older protocol level, and some are upgraded by their restarts. */
export function mixedVersions(world: ClusterWorld): Workload {
  const upgradeMs = world.chance(0.7) ? -1 : world.chance(0.5) ? 2_000 : Infinity;
  const oldLevel = 1 + world.int(MAX_PROTOCOL - 1);
  return {
    options: () => ({ maxProtocol: world.time.nowMs <= upgradeMs ? oldLevel : MAX_PROTOCOL }),
    // An old release that was never a member is refused by a cluster of new ones.
    expectsRefusal: ({ state }, error) =>
      state === undefined && `${error}`.includes(`supports at most ${oldLevel}:`),
    endFaults: () => upgradeRefused(world),
  };
}

/** Applies the remedy that health recommends: upgrades members evicted before the level rose. */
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
