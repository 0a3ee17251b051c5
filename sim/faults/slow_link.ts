import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Limits one node's bandwidth in both directions, so its traffic queues. */
export const slowLink: Fault<NetworkSite> = {
  name: "slowLink",
  draw: (random, { nodes, maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: {
      node: between(random, 0, nodes - 1),
      bytesPerSecond: between(random, 100, 20_000),
    },
  }),
  begin: ({ cluster, nodes }, { details }) => {
    const node = numberOf(details, "node") % nodes;
    return cluster.network.conditions.begin({
      bytesPerSecond: numberOf(details, "bytesPerSecond"),
      covers: (from, to) => from === node || to === node,
    });
  },
};
