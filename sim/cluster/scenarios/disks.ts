import { asideBugs, deletionBugs } from "../../planted/durability.ts";
import { diskBugs } from "../disks/bugs.ts";
import { Machines } from "../disks/machines.ts";
import { rounds } from "../disks/rounds.ts";
import { Site } from "../disks/site.ts";
import type { Scenario } from "../scenario.ts";

const SIZES = [1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5];

/** Members' real files are damaged, emptied or restored, together with restarts, boot orders and deploys. */
export const scenario: Scenario = {
  members: (streams) => SIZES[Math.floor(SIZES.length * streams.named("members")())]!,
  diskChance: 0,
  faultsMs: 0,
  workloads(world) {
    const site = new Site(world);
    return [site.machines, site.pods, site.older, site, rounds(site), site.clients];
  },
  strategy: (options, process, { workloads }) =>
    workloads.find((one) => one instanceof Machines)!.strategy(options, process),
  checkedTarget: { percent: 80, reason: "several restored directories may form a second cluster" },
  bugs: [...diskBugs, ...deletionBugs, ...asideBugs],
};
