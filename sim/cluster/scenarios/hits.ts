import { bug, type ClusterBug, tripping } from "../../planted/cluster.ts";
import { runDrills } from "../hits/drills.ts";
import { Hits } from "../hits/workload.ts";
import type { Scenario } from "../scenario.ts";

const HITS = "cluster/store/core/leader/pending_hits.ts";
const EXECUTOR = "cluster/store/core/leader/executor.ts";
const LEADER = "cluster/store/core/leader/leader.ts";
const ROUTER = "cluster/store/server/router.ts";

const bugs: readonly ClusterBug[] = [
  ...tripping("counted too high", [
    bug("retried-hit-counted", "A retry is counted in memory again.", [
      EXECUTOR,
      "!isInOrder || !this.#tail.isFirstSeen(request)",
      "!isInOrder",
    ]),
    bug("receipts-not-logged", "A flush logs the counts without their requests.", [
      HITS,
      "this.#tail.append([], nowMs, request, result);",
      ";",
    ]),
    bug("finished-hit-repeated", "A late attempt counts while the flush is uncommitted.", [
      EXECUTOR,
      "this.#tail.isAbandoned(request)",
      "false",
    ]),
    bug("pending-client-forgotten", "A heartbeat forgets the numbers of pending hits.", [
      "cluster/store/core/leader/log_tail.ts",
      "hits.hasClient(client)",
      "false",
    ]),
  ]),
  ...tripping("missed pending hits", [
    bug("pending-key-ignored", "Operations on a key overlook its pending count.", [
      HITS,
      " || this.has(key)",
      "",
    ]),
    bug("survey-skips-pending", "A clear skips a partition that has only pending keys.", [
      ROUTER,
      "isForClear && ",
      "false && ",
    ]),
  ]),
  {
    name: "handoff-without-flush",
    what: "A leader hands off without its pending counts.",
    trips: "a deploy lost hits",
    patches: [
      {
        file: LEADER,
        search: '"assignment":\n        hits.flush(now.monotonicMs);',
        replace: '"assignment":',
      },
      {
        file: LEADER,
        search: "this.executor.hits.flush(now.monotonicMs);\n      return",
        replace: "return",
      },
    ],
  },
  ...tripping("a crash lost", [
    bug("limit-not-urgent", "A key that reaches its limit waits for the next batch.", [
      HITS,
      "count >= limit",
      "count > limit",
    ]),
    bug("flush-too-late", "Pending counts wait for more than a second.", [
      HITS,
      "0 : FLUSH_DELAY_MS",
      "0 : 2 * FLUSH_DELAY_MS",
    ]),
  ]),
];

/** A rate limiter with `confirm: "leader"` through crashes and deploys. */
export const scenario: Scenario = {
  faultsMs: 6_000,
  workloads(world) {
    const hits = new Hits(world);
    return [hits, { finish: () => runDrills(hits), finishMs: 180_000 }];
  },
  bugs,
};
