// @ts-nocheck: test code
import { conformance } from "./_conformance.ts";
import { scuttlebutt } from "./scuttlebutt/scuttlebutt.ts";
import { swim } from "./swim/swim.ts";

conformance({
  strategy: swim("lan"),
  crashMs: 60_000,
  spreadMs: 60_000,
  deviations: {
    "partitions heal without a join":
      "memberlist reaps dead nodes after 30 s and keeps no addresses; the node's rejoin loop heals the partition",
  },
});
conformance({ strategy: scuttlebutt(), crashMs: 30_000, spreadMs: 10_000, deviations: {} });
