import { between } from "../draw.ts";
import { type Fault, listOf, type NetworkSite } from "../fault.ts";

/** Partitions the network into 2 to 4 arbitrary groups. */
export const partition: Fault<NetworkSite> = {
  name: "partition",
  weight: 3,
  draw: (random, { nodes, maxDurationMs }) => {
    const groups = between(random, 2, 4);
    return {
      forMs: between(random, 2000, maxDurationMs),
      details: { groups: Array.from({ length: nodes }, () => between(random, 0, groups - 1)) },
    };
  },
  begin: ({ cluster }, { details }) => {
    const groups = listOf(details, "groups");
    return cluster.network.conditions.begin({
      cut: true,
      covers: (from, to) => (groups[from] ?? 0) !== (groups[to] ?? 0),
    });
  },
};
