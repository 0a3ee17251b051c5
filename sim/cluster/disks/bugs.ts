import { bug, type ClusterBug } from "../../planted/cluster.ts";

/** Ways in which one bad disk, or one wrong start, destroys or hides the data of good disks. */
export const diskBugs: readonly ClusterBug[] = [
  {
    ...bug("namesake-drops-replicas", "A start on empty directories gives up the real ones.", [
      "cluster/coordination/core/replicas/displaced.ts",
      "return isOnDisk && inSync.some(",
      "return false && inSync.some(",
    ]),
    trips: "is lost",
  },
  {
    ...bug("persist-replaces-directory", "A lone member switches to `persist` without its data.", [
      "cluster/coordination/core/replicas/displaced.ts",
      "const switches = profile.persists",
      "const switches = false",
    ]),
    trips: "switch",
  },
  bug("older-log-wins", "An intact majority gives in to a Raft log that has lost its end.", [
    "cluster/coordination/core/bootstrap/forks.ts",
    "wins: hasForgotten === prevails",
    "wins: hasForgotten",
  ]),
  {
    ...bug(
      "loaded-replica-serves",
      "A data log that has lost its end serves without a comparison.",
      [
        "cluster/store/core/replica/replica.ts",
        "this.isUncompared = true;",
        "",
      ],
    ),
    trips: "not linearizable",
  },
  {
    ...bug("nothing-set-aside", "A replica is deleted without proof, and without a copy.", [
      "cluster/store/server/replicas.ts",
      "this.#copyJournal(why);",
      "",
    ]),
    trips: "no disk keeps",
  },
  {
    ...bug("aside-warning-stays", "Health names folders that the operator has deleted.", [
      "cluster/store/server/aside_reports.ts",
      "2 * CHECK_INTERVAL_MS",
      "3_600_000",
    ]),
    trips: "stays degraded",
  },
  {
    ...bug("remedy-unnamed", "A cluster that cannot form again never suggests recover().", [
      "cluster/coordination/raft/bootstrap_status.ts",
      "  const slowly = slowAdvice(isEarly, isPod);",
      "  isEarly = true; const slowly = slowAdvice(isEarly, isPod);",
    ]),
    trips: "names no remedy",
  },
];

/** Bugs that need two restores in a row, which the random drills almost never produce. */
export const secondRestoreBugs: readonly ClusterBug[] = [
  {
    ...bug(
      "later-history-stays",
      "A member never gives in to a majority that was restored again.",
      [
        "cluster/coordination/raft/history_guard.ts",
        'fork !== undefined && (hasLeader || fork.abandoned !== "other");',
        "false;",
      ],
    ),
    trips: "no recovery",
  },
];
