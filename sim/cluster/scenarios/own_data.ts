import { bug, type ClusterBug, tripping } from "../../planted/cluster.ts";
import { OwnData } from "../own_data/workload.ts";
import type { Scenario } from "../scenario.ts";
import { StoreCallers } from "../store/clients.ts";
import { Threads } from "../threads/threads.ts";

const ADDING = "cluster/coordination/core/reducer/adding.ts";

const bugs: readonly ClusterBug[] = [
  ...tripping("sees it as adding", [
    bug("copy-before-leader-knows", "A hook copies before the leader has the new state.", [
      "cluster/create_runtime.ts",
      "await seenByLeader(runtime, partition, call.signal)",
      "void seenByLeader",
    ]),
    bug("copy-before-thread-knows", "A leader's engine responds for its blocked application.", [
      "cluster/member/handoff/leader_view.ts",
      "await context.application?.caughtUp();",
      "",
    ]),
  ]),
  ...tripping("acknowledged writes", [
    bug("copy-outlasts-session", "A copy continues although its member was down meanwhile.", [
      ADDING,
      "<= addingVersion",
      "<= Infinity",
    ]),
  ]),
  bug("several-replicas-copy", "Lagging replicas copy while another one is `adding`.", [
    "cluster/member/handoff/assignments.ts",
    "replica !== record.lagging.at(-1)",
    "false",
  ]),
];

/** An application that replicates its own data, on members whose views are delayed. */
export const scenario: Scenario = {
  workloads(world) {
    const threads = world.chance(0.4) ? new Threads(world) : undefined;
    return [
      ...threads === undefined ? [] : [threads],
      new OwnData(world, threads),
      ...world.chance(0.15) ? [new StoreCallers(world)] : [],
    ];
  },
  bugs,
};
