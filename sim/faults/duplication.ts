import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Duplicates a fraction of all packets. */
export const duplication: Fault<NetworkSite> = {
  name: "duplication",
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { percent: between(random, 1, 100) },
  }),
  begin: ({ cluster }, { details }) =>
    cluster.network.conditions.begin({ duplicates: numberOf(details, "percent") / 100 }),
};
