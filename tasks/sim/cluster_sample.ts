/**
 * CI's sample of the whole-cluster simulations.
 *
 * @module
 */
import { scenarioNamed, scenarioNames } from "../../sim/cluster/scenario.ts";
import { rotatingSample } from "../checkout.ts";
import { firstSeedOf } from "./bug_seeds.ts";
import { REGRESSION_SEEDS } from "./cluster_seeds.ts";
import { clusterJobs, type Job } from "./jobs.ts";
import { runJobs } from "./pool.ts";

const FRESH_SEEDS_PER_SCENARIO = 2;
/** The search for planted bugs ends when it has found this many. */
export const REQUIRED_BUGS = 3;
const MAX_BUGS = 24;
const SEEDS_PER_BUG = 4;

/** Past failures and new seeds. Each scenario has its own range, as equal seeds share faults. */
export async function clusterSeedJobs(base: number): Promise<readonly Job[]> {
  return (await scenarioNames()).flatMap((scenario, i) => [
    ...(REGRESSION_SEEDS[scenario] ?? []).flatMap((seed) => clusterJobs(seed, 1, scenario)),
    ...clusterJobs(base + i * FRESH_SEEDS_PER_SCENARIO, FRESH_SEEDS_PER_SCENARIO, scenario),
  ]);
}

/**
 * Searches briefly for a rotating sample of planted bugs, and returns the number found. A miss is
 * inconclusive, as some bugs need a hundred seeds, and most changes to the code alter which ones.
 */
export async function searchClusterBugs(base: number): Promise<number> {
  const bugs = [];
  for (const scenario of await scenarioNames()) {
    for (const { name } of (await scenarioNamed(scenario)).bugs ?? []) {
      bugs.push({ scenario, bug: name, from: firstSeedOf(scenario, name) });
    }
  }
  let found = 0;
  for (const one of rotatingSample(bugs, MAX_BUGS, base)) {
    const [result] = await runJobs([{ kind: "clusters", ...one, count: SEEDS_PER_BUG }]);
    const isFound = result!.clusters!.broken.length > 0;
    console.log(
      `${isFound ? "caught" : `SKIPPED after ${SEEDS_PER_BUG} seeds`}: deno task sim:cluster ` +
        `--scenario ${one.scenario} --planted --bug ${one.bug} --from ${one.from}`,
    );
    if (isFound && ++found === REQUIRED_BUGS) break;
  }
  return found;
}
