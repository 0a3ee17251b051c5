import { bug, type ClusterBug, tripping } from "../../planted/cluster.ts";
import { Limits } from "../limits/workload.ts";
import type { Scenario } from "../scenario.ts";

const CORE = "adapters/rate-limit/core/local_counts.ts";
const HOLDER = "adapters/rate-limit/share_holder.ts";
const LEADER = "cluster/store/core/leader/window_count.ts";

const bugs: readonly ClusterBug[] = [
  ...tripping("counted too high", [
    bug("window-name-ignored", "A late batch is added to the next window.", [
      LEADER,
      ": namedMs === endMs",
      ": true",
    ]),
    bug("late-proposal-counted", "A client's first hits are added to a later window.", [
      LEADER,
      "? namedMs >= endMs",
      "? true",
    ]),
    bug("failed-batch-repeated", "A batch with an unknown outcome is sent again.", [
      CORE,
      "return this.#lose(client, hits);",
      "return void (client.unsent += hits);",
    ]),
    bug("window-end-trusted", "A member counts in a window until it has certainly ended.", [
      CORE,
      "if (wallMs < client.endMs) return",
      "if (wallMs > 0) return",
    ]),
  ]),
  ...tripping("too many passed", [
    bug("share-not-divided", "Each member takes the whole tolerance.", [
      HOLDER,
      "Math.min(granted, wanted), view.session",
      "wanted && view.excess, view.session",
    ]),
    bug("batch-frees-share", "Hits in flight do not use the share.", [
      CORE,
      ": client.pending + client.lost <",
      ": client.unsent + client.lost <",
    ]),
    bug("lost-hits-forgotten", "Hits that were not counted free the share.", [
      CORE,
      "client.lost += hits;",
      "",
    ]),
    bug("open-window-evicted", "An idle client is dropped before its window ends.", [
      CORE,
      "if (nowMs >= client.latestEndMs && nowMs >= client.lostUntilMs)",
      "if (!client.batch)",
    ]),
  ]),
  ...tripping("reset was not noticed", [
    bug("old-count-refuses", "A count of any age refuses requests.", [
      CORE,
      "nowMs - client.countedMs < MAX_COUNT_AGE_MS",
      "client.countedMs > -Infinity",
    ]),
  ]),
  ...tripping("close() lost", [
    bug("share-kept-at-close", "A member that closes does not send its share.", [
      CORE,
      "const isSmaller = share < this.#share;\n    this.#share = share;",
      "const isSmaller = false;\n    if (share > 0) this.#share = share;\n    else this.clear();",
    ]),
  ]),
];

/** A rate limiter with a tolerance on every member. */
export const scenario: Scenario = {
  workloads: (world) => [new Limits(world)],
  bugs,
};
