import { bug, type ClusterBug } from "../../planted/cluster.ts";
import { ForkedWrites } from "../recovery/forked_writes.ts";
import { SiteLoss } from "../recovery/site_loss.ts";
import type { Scenario } from "../scenario.ts";
import { deployDuringFaults } from "../targeted_faults.ts";
import { ClockFaults } from "../time/clock_faults.ts";
import { ExpiryChecks } from "../time/expiry_checks.ts";
import { UnequalZones } from "../zones/unequal_zones.ts";

const SUCCESSORS = "cluster/coordination/core/bootstrap/successors.ts";

const bugs: readonly ClusterBug[] = [
  bug("generations-unfenced", "Members that were given up replicate into the successor.", [
    "cluster/store/server/assignments.ts",
    "tag === this.generation",
    "true",
  ]),
  {
    ...bug("successor-ignored", "A resumed cluster keeps serving beside its successor.", [
      SUCCESSORS,
      "isRunning ? this.#stop() : []",
      "[]",
    ]),
    trips: "still serves",
  },
  {
    ...bug("diverged-member-joins", "A member deletes what its cluster accepted after the fork.", [
      SUCCESSORS,
      'hasDiverged ? "diverged" : "retired"',
      '"retired"',
    ]),
    trips: "by itself",
  },
  {
    ...bug(
      "survivor-replica-dropped",
      "A recovery waits for absent disks despite a survivor's replica.",
      [
        "cluster/coordination/controller/replica_recovery.ts",
        "absent.length > 0 && !copies.some(isKnown)",
        "absent.length > 0",
      ],
    ),
    trips: "all live in-sync replicas were dropped",
  },
  bug("inherited-epochs-ignored", "The successor's epochs stay below those of a returned disk.", [
    "cluster/store/server/data_plane.ts",
    "this.#inheritedEpochs.update(state);",
    "",
  ]),
];

/** `recover()` and the return of old disks, together with wrong clocks, unequal zones, a deploy and the random faults. */
export const scenario: Scenario = {
  diskChance: 1,
  faultsMs: 20_000,
  checkedTarget: {
    percent: 75,
    reason:
      "recover() gives up the lost site's writes, and its survivors are no majority of clocks",
  },
  workloads(world) {
    const site = new SiteLoss(world);
    const clocks = world.chance(0.5) ? new ClockFaults(world) : undefined;
    if (world.chance(0.5)) deployDuringFaults(world);
    return [
      site,
      new ForkedWrites(world, site),
      ...clocks ? [clocks, new ExpiryChecks(world, clocks)] : [],
      ...world.chance(0.4) ? [new UnequalZones(world)] : [],
    ];
  },
  bugs,
};
