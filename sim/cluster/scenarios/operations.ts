import type { Scenario } from "../scenario.ts";
import { operationBugs } from "../store/bugs.ts";
import { CommittedChanges } from "../store/committed_changes.ts";
import { Operations } from "../store/operations.ts";
import { prefixBugs } from "../store/prefix_bugs.ts";

/** Expiry, eviction, limits, atomic operations, listing and `getOrSet`, with skewed clocks. */
export const scenario: Scenario = {
  diskChance: 0.5,
  workloads: (world) => [new CommittedChanges(world), new Operations(world)],
  bugs: [...operationBugs, ...prefixBugs],
};
