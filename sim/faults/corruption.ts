import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Corrupts or truncates a fraction of packets. */
export const corruption: Fault<NetworkSite> = {
  name: "corruption",
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { percent: between(random, 1, 40) },
  }),
  begin: ({ cluster }, { details }) =>
    cluster.network.conditions.begin({ corrupts: numberOf(details, "percent") / 100 }),
};
