import type { Scenario } from "../scenario.ts";
import { clockBugs } from "../time/bugs.ts";
import { ClockFaults } from "../time/clock_faults.ts";
import { ClockDrills } from "../time/drills.ts";
import { ExpiryChecks } from "../time/expiry_checks.ts";

/** Wrong clocks, steps and suspends of all machines, together with restarts, deploys and partitions. */
export const scenario: Scenario = {
  diskChance: 0.5,
  checkedTarget: {
    percent: 80,
    reason: "it takes the majority of right clocks away on purpose, and leaders may then be wrong",
  },
  workloads(world) {
    const clocks = new ClockFaults(world);
    return [clocks, new ClockDrills(world, clocks), new ExpiryChecks(world, clocks)];
  },
  bugs: clockBugs,
};
