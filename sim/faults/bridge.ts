import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Connects two halves through a single node, or connects each node only to its ring neighbours. */
export const bridge: Fault<NetworkSite> = {
  name: "bridge",
  draw: (random, { nodes, maxDurationMs }) => ({
    forMs: between(random, 2000, maxDurationMs),
    details: { middle: between(random, 0, nodes - 1), ring: between(random, 0, 1) },
  }),
  begin: ({ cluster, nodes }, { details }) => {
    const middle = numberOf(details, "middle") % nodes;
    const ring = numberOf(details, "ring") === 1;
    return cluster.network.conditions.begin({
      cut: true,
      covers: (from, to) => {
        if (!ring) return from !== middle && to !== middle && (from < middle) !== (to < middle);
        const apart = Math.abs(from - to);
        return apart > 1 && apart < nodes - 1;
      },
    });
  },
};
