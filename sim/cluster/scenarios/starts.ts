import { bug, type ClusterBug, tripping } from "../../planted/cluster.ts";
import type { Scenario } from "../scenario.ts";
import { FirstSeconds } from "../starts/first_seconds.ts";
import { OnlySeed } from "../starts/only_seed.ts";

const RIVAL_GUARD = "cluster/coordination/raft/rival_guard.ts";

const bugs: readonly ClusterBug[] = [
  ...tripping("is lost", [
    bug("first-member-serves-alone", "A new cluster does not wait for its cohort.", [
      "cluster/coordination/controller/cohort_watch.ts",
      "this.#cohort.awaited(state(), nowMs)",
      "[]",
    ]),
    bug("setting-on-one-member", "A sole voter acknowledges a setting that only it has.", [
      "cluster/coordination/raft/setting_replicas.ts",
      "holders >= needed",
      "true",
    ]),
    bug(
      "initial-replicas-ignored",
      "First writes do not wait for replicas whose hooks still run.",
      [
        "cluster/store/core/replication/replicator.ts",
        "initial === undefined",
        "true",
      ],
    ),
  ]),
  ...tripping("beside paused members", [
    bug("only-seed-hurries", "The only seed bootstraps as early as any other member.", [
      "cluster/coordination/core/timing.ts",
      "soleSeedMs: { leases: 2 }",
      "soleSeedMs: { leases: 0 }",
    ]),
  ]),
  ...tripping("no recovery", [
    bug("empty-seed-stays-apart", "An empty second cluster never yields to the first.", [
      "cluster/coordination/core/bootstrap/rivals.ts",
      "lone.cluster!.lone !== undefined",
      'lone.cluster!.lone === "written"',
    ]),
  ]),
  ...tripping("Restart this process", [
    bug("written-seed-joins", "A second cluster drops its writes without a word.", [
      RIVAL_GUARD,
      "holdsData(group.state)",
      "false",
    ]),
  ]),
  ...tripping("lacks /second cluster", [
    bug("second-cluster-unreported", "Two clusters that have met stay healthy.", [
      RIVAL_GUARD,
      'verdict === "report"',
      "false",
    ]),
  ]),
];

/** Crashes in a cluster's first seconds, and restarts of its only seed. */
export const scenario: Scenario = {
  members: (streams) => 2 + Math.floor(4 * streams.named("members")()),
  seeds: (streams) => streams.named("seeds")() < 0.5 ? 1 : 3,
  diskChance: 0.15,
  faultsMs: 0,
  workloads: (world) => [
    world.seeds.length === 1 && world.disks === undefined && world.chance(0.8)
      ? new OnlySeed(world)
      : new FirstSeconds(world),
  ],
  bugs,
};
