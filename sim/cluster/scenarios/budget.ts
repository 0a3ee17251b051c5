import type { Scenario } from "../scenario.ts";
import { Budget } from "../store/budget.ts";
import { budgetBugs } from "../store/bugs.ts";
import { CommittedChanges } from "../store/committed_changes.ts";

/** Clients write more than the members' `maxDataBytes`, with skewed clocks. */
export const scenario: Scenario = {
  diskChance: 0.5,
  workloads: (world) => [new CommittedChanges(world), new Budget(world)],
  bugs: budgetBugs,
};
