import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Drops a fraction of all packets. */
export const loss: Fault<NetworkSite> = {
  name: "loss",
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { percent: between(random, 1, 60) },
  }),
  begin: ({ cluster }, { details }) =>
    cluster.network.conditions.begin({ loss: numberOf(details, "percent") / 100 }),
};
