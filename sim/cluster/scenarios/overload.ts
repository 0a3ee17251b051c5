import { bug, type ClusterBug } from "../../planted/cluster.ts";
import { Application } from "../application.ts";
import { Overload } from "../overload.ts";
import type { Scenario } from "../scenario.ts";

const TIMING = "cluster/coordination/core/timing.ts";

const bugs: readonly ClusterBug[] = [
  {
    ...bug("results-not-paced", "All waiting handlers run in one turn.", [
      "kit/scheduling/pacer.ts",
      "const SLICE_MS = 25;",
      "const SLICE_MS = 1e9;",
    ]),
    trips: "has lost its",
  },
  {
    ...bug("overload-not-signalled", "`isOverloaded` ignores the handlers that wait.", [
      "kit/scheduling/pacer.ts",
      "Math.max(this.#requestsMs(nowMs), this.#waitMs(nowMs))",
      "this.#requestsMs(nowMs)",
    ]),
    trips: "no service in a guarded spike",
  },
  {
    ...bug("lease-not-extended", "A slow member keeps its configured lease.", [
      TIMING,
      "(hasSlowHops ? 4 : 3) * leaseMs",
      "leaseMs",
    ]),
    trips: "has lost its",
  },
  {
    ...bug("slow-hops-get-no-reserve", "A mounted member on Deno holds its configured lease.", [
      TIMING,
      "Math.max(leaseMs, reserveMs)",
      "leaseMs",
    ]),
    trips: "has lost its",
  },
  bug("extension-not-awaited", "A controller expires an extended session by its own lease.", [
    "cluster/coordination/core/controller_term.ts",
    "nowMs, (one) => live.get(one)!.leaseMs);",
    "nowMs);",
  ]),
];

/** Hooks and slow phases under random faults, then a crash, a spike or blocking under load. */
export const scenario: Scenario = {
  workloads: (world) => [new Application(world), new Overload(world)],
  bugs,
};
