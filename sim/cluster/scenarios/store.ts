import { Application } from "../application.ts";
import { Clients } from "../clients.ts";
import type { Scenario } from "../scenario.ts";
import { storeBugs } from "../store/bugs.ts";
import { bursts } from "../store/bursts.ts";
import { Confirmed } from "../store/confirmed.ts";
import { DiskFaults } from "../store/disk_faults.ts";

/** Clients of a store on every member, mostly with disks, and now and then beside hooks. */
export const scenario: Scenario = {
  diskChance: 0.6,
  workloads(world) {
    const withHooks = world.chance(0.15);
    const faults = new DiskFaults(world, withHooks);
    const clients = new Clients(() => world.time.nowMs, (process) => faults.answered(process));
    return [
      ...withHooks ? [new Application(world)] : [],
      faults,
      bursts(world),
      {
        run: (process, random) => clients.run(process, random),
        committed: (state) => clients.committed(state),
        async finish() {
          await Promise.all([...world.living.values()].map((process) => clients.readAll(process)));
          world.counts["answers"] = clients.answers;
          world.counts[clients.excusesAny ? "checks-part" : "checks-all"] = 1;
          return clients.violation();
        },
      },
      new Confirmed(world),
    ];
  },
  bugs: storeBugs,
};
