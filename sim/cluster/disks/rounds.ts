import { Violation } from "../progress_checks.ts";
import type { Workload } from "../scenario.ts";
import {
  deploy,
  restartAll,
  restartOne,
  returnLate,
  startEmpty,
  switchToPersist,
} from "./drills.ts";
import { pick } from "./harms.ts";
import { NeedsOperator, restoreSeveral } from "./restores.ts";
import type { Site } from "./site.ts";

type Drill = (site: Site) => Promise<void>;

const ROUNDS = 2;
const DRILLS = [
  ...[restartOne, restartAll, restartAll, restartAll, deploy, startEmpty],
  ...[returnLate, returnLate, restoreSeveral, restoreSeveral, restoreSeveral, restoreSeveral],
];
/** One of two members may be the only voter, which nothing can replace. */
const PAIR_DRILLS = [returnLate, restoreSeveral, restoreSeveral];
/** A lone member has no replica that could repair a harmed disk. */
const LONE_DRILLS = [switchToPersist, switchToPersist, startEmpty];

/** Runs drills one after another. Each begins with all replicas in sync. */
export function rounds(
  site: Site,
  drills: readonly Drill[] = [LONE_DRILLS, PAIR_DRILLS][site.world.slots.length - 1] ?? DRILLS,
): Workload {
  return {
    finishMs: 600_000,
    async finish() {
      try {
        for (let round = 0; round < ROUNDS && !site.machines.persists; round++) {
          await play(site, drills);
        }
      } catch (error) {
        if (error instanceof Violation) return error.message;
        if (error instanceof NeedsOperator) return await site.auditFiles();
        throw error;
      }
      return undefined;
    },
  };
}

async function play(site: Site, drills: readonly Drill[]): Promise<void> {
  const { world, clients, checks, older, pods } = site;
  const wasExcused = world.excused;
  for (let copies = 0; copies < 2; copies++) {
    site.backUp();
    await clients.writeAll(checks.all[0]!);
    await world.wait(1_500 * world.random() ** 2);
  }
  await site.settle("before a drill");
  const drill = pick(drills, world.random);
  world.report(`drill-${drill.name} with ${site.machines.coordination}()`);
  world.count(`with-${site.machines.coordination}`);
  const startedMs = world.time.nowMs;
  await drill(site);
  await site.settle(`from ${drill.name}`);
  if (world.excused && !wasExcused) {
    if (!older.mayForgetCommits) throw new Violation("the cluster has split or forgotten a commit");
    world.report("forgets a commit, as the older directory formed a majority with lagging voters");
    // A forgotten commit may have taken a replica out of sync. All had the writes before the drill.
    clients.ledger.excuseSince(startedMs);
  }
  older.healed();
  pods.acceptedErrors.clear();
  await site.audit();
}
