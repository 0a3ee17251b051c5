import {
  cleanUp,
  deployAboveBudget,
  dueJobs,
  failingBacklog,
  fullHolder,
  largeResults,
  resultsInEvents,
} from "../bounds/budget_drills.ts";
import { boundsBugs } from "../bounds/bugs.ts";
import { checkService } from "../bounds/checks.ts";
import { Flood } from "../bounds/flood.ts";
import { Invariants, MIB } from "../bounds/invariants.ts";
import { LARGEST_SIZES, mediumSizes } from "../bounds/limit_drills.ts";
import { oversizedFlows } from "../bounds/oversized_drill.ts";
import { Site } from "../bounds/site.ts";
import { Clients } from "../clients/clients.ts";
import type { Scenario, Workload } from "../scenario.ts";

/** A story on a healthy cluster. It throws its violation. */
type Drill = (site: Site) => Promise<void>;
type Drills = Readonly<Record<string, Drill>>;

const BUDGET_DRILLS: Drills = {
  failingBacklog,
  dueJobs,
  resultsInEvents,
  largeResults,
  retentionByAge: (site: Site) => cleanUp(site, false),
  scheduledCleanUp: (site: Site) => cleanUp(site, true),
  fullHolder,
  oversizedFlows,
};
const LIMITS_CHANCE = 0.125;
const DEPLOY_CHANCE = 0.25;
const DRILL_MS = 180_000;

/**
 * Whatever a member accepts, it can replicate, copy and restore. All modules fill a small budget during
 * the faults. Drills on the healed cluster follow: bad days, or the largest sizes.
 */
export const scenario: Scenario = {
  workloads(world) {
    const hasLimits = world.chance(LIMITS_CHANCE);
    const invariants = new Invariants(world, hasLimits ? 512 * MIB : (1 + world.int(2)) * MIB);
    const clients = new Clients(world);
    const site = new Site(clients, invariants);
    return [
      invariants,
      clients,
      site,
      new Flood(site),
      ...Object.entries(drillsOf(site, hasLimits)).map(([name, drill]) =>
        workloadOf(site, name, drill)
      ),
    ];
  },
  bugs: boundsBugs,
};

function drillsOf(site: Site, hasLimits: boolean): Drills {
  const pick = (drills: Drills) => Object.fromEntries([site.pick(Object.entries(drills))]);
  if (hasLimits) return site.world.chance(0.5) ? { mediumSizes } : pick(LARGEST_SIZES);
  return {
    ...pick(BUDGET_DRILLS),
    ...pick(BUDGET_DRILLS),
    // It lowers the budget, so it comes last.
    ...site.world.chance(DEPLOY_CHANCE) && { deployAboveBudget },
  };
}

function workloadOf(site: Site, name: string, drill: Drill): Workload {
  const { world, invariants } = site;
  return {
    finishMs: DRILL_MS,
    async finish() {
      world.report(`drill-${name}`);
      invariants.hasRepairs = false;
      invariants.peakShare = 0;
      try {
        await drill(site);
        await checkService(site);
      } catch (error) {
        world.log(`${(error as Error).stack}`);
        return `${name}: ${(error as Error).message}`;
      }
    },
  };
}
