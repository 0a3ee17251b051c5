import { secondRestoreBugs } from "../disks/bugs.ts";
import { Machines } from "../disks/machines.ts";
import { rounds } from "../disks/rounds.ts";
import { restoreTwice } from "../disks/second_restore.ts";
import { Site } from "../disks/site.ts";
import type { Scenario } from "../scenario.ts";
import { scenario as disks } from "./disks.ts";

/** A majority of the Raft voters is restored to a history that an earlier restore has abandoned. */
export const scenario: Scenario = {
  ...disks,
  // With more members the two histories can have different voters. The cluster then does not always
  // recover, even if a majority of the later history's voters is intact, which is a known fault.
  members: () => 3,
  workloads(world) {
    const site = new Site(world, new Machines(world, "raft"));
    return [site.machines, site.pods, site.older, site, rounds(site, [restoreTwice]), site.clients];
  },
  bugs: secondRestoreBugs,
};
