import { between, heavyTailed } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Adds heavy-tailed latency, which delays a few packets by seconds. */
export const heavyTail: Fault<NetworkSite> = {
  name: "heavyTail",
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { percent: between(random, 20, 70), mostMs: between(random, 1000, 20_000) },
  }),
  begin: ({ cluster }, { details }) => {
    const probability = numberOf(details, "percent") / 100;
    const max = numberOf(details, "mostMs") * 1000;
    return cluster.network.conditions.begin({
      delayUs: (random) => heavyTailed(random, { min: 500, max, probability }),
    });
  },
};
