import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Blocks traffic between two nodes in one direction. */
export const oneWayCut: Fault<NetworkSite> = {
  name: "oneWayCut",
  draw: (random, { nodes, maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { from: between(random, 0, nodes - 1), to: between(random, 0, nodes - 1) },
  }),
  begin: ({ cluster, nodes }, { details }) => {
    const cutFrom = numberOf(details, "from") % nodes;
    const cutTo = numberOf(details, "to") % nodes;
    return cluster.network.conditions.begin({
      cut: true,
      touches: new Set([cutFrom, cutTo]),
      covers: (from, to) => from === cutFrom && to === cutTo,
    });
  },
};
