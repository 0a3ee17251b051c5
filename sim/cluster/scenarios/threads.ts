import { bug, type ClusterBug } from "../../planted/cluster.ts";
import type { Scenario } from "../scenario.ts";
import { StoreCallers } from "../store/clients.ts";
import { Threads } from "../threads/threads.ts";
import { Trials } from "../threads/trials.ts";

const bugs: readonly ClusterBug[] = [
  {
    ...bug("deadline-not-shared", "The application leads on while its engine is stalled.", [
      "cluster/thread/application/leaderships.ts",
      " || !this.#local.holdsLease",
      "",
    ]),
    trips: "two leaders",
  },
  {
    ...bug(
      "epoch-not-shared",
      "A blocked application does not see that its leadership is being handed off.",
      ["cluster/thread/engine/leaderships.ts", "shared.leading.set(partition, 0)", "void 0"],
    ),
    trips: "handoff",
  },
  {
    ...bug(
      "release-while-blocked",
      "A handoff stops waiting for a blocked application after drainTimeoutMs.",
      [
        "cluster/coordination/leaderships.ts",
        "if (caughtUp === undefined) return",
        "if (clock) return",
      ],
    ),
    trips: "handoff",
  },
  {
    ...bug("abort-left-to-engine", "Only the engine aborts the work under a lease.", [
      "cluster/thread/application/lifecycle.ts",
      "this.runtime?.checkLease();",
      "",
    ]),
    trips: "stalled engine",
  },
  bug("stripe-not-raised", "A change does not end the cached reads of its key.", [
    "cluster/store/core/replica/replica.ts",
    "readers.invalidate(write[0])",
    "void write",
  ]),
  bug("cache-outlives-lease", "The cache serves without a read lease.", [
    "cluster/thread/read_cache.ts",
    "shared.remainingMs(TIME.readLease, nowMs, wallMs) <= 0",
    "false",
  ]),
  {
    ...bug("block-ends-session", "A short block ends the session.", [
      "cluster/thread/engine/application_monitor.ts",
      "blockedMs < maxBlockMs",
      "blockedMs < 200",
    ]),
    trips: "blocked holder",
  },
  {
    ...bug("block-unlimited", "A blocked application keeps its locks forever.", [
      "cluster/member/member_runtime.ts",
      "application?.fault",
      "undefined",
    ]),
    trips: "maxBlockMs",
  },
  {
    ...bug("refusal-forgotten", "The engine accepts the changes that follow a refused one.", [
      "cluster/services/objects/engine/data.ts",
      "this.#refusals.set(writer, outcome)",
      "void 0",
    ]),
    trips: "refusal",
  },
];

/** Clients of a store on members with and without a thread, of which either side blocks. */
export const scenario: Scenario = {
  workloads(world) {
    const threads = new Threads(world);
    return [threads, new StoreCallers(world), new Trials(world, threads)];
  },
  bugs,
};
