import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** One node's link goes up and down. */
export const flapping: Fault<NetworkSite> = {
  name: "flapping",
  draw: (random, { nodes, maxDurationMs }) => ({
    forMs: between(random, 2000, maxDurationMs),
    details: {
      node: between(random, 0, nodes - 1),
      downMs: between(random, 100, 6000),
      upMs: between(random, 100, 6000),
    },
  }),
  begin: ({ cluster, nodes }, { details }) => {
    const node = numberOf(details, "node") % nodes;
    const downUs = numberOf(details, "downMs") * 1000;
    const periodUs = downUs + numberOf(details, "upMs") * 1000;
    const start = cluster.now;
    return cluster.network.conditions.begin({
      cut: true,
      // A node isolated for a whole suspicion timeout declares all peers dead, and gossips that
      // when it reconnects.
      covers: (from, to) =>
        (from === node || to === node) && (cluster.now - start) % periodUs < downUs,
    });
  },
};
