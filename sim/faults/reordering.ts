import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Reorders packets by delaying each independently. */
export const reordering: Fault<NetworkSite> = {
  name: "reordering",
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { jitterMs: between(random, 5, 800) },
  }),
  begin: ({ cluster }, { details }) => {
    const jitterUs = numberOf(details, "jitterMs") * 1000;
    return cluster.network.conditions.begin({ delayUs: (random) => random() * jitterUs });
  },
};
