import { between, oneOf } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Links intermittently hold all traffic, then deliver it at once and in order. */
export const clogging: Fault<NetworkSite> = {
  name: "clogging",
  weight: 2,
  draw: (random, { nodes, maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: {
      node: between(random, 0, nodes - 1),
      // One other node, or all.
      other: between(random, 0, 1) === 0 ? between(random, 0, nodes - 1) : -1,
      // Both directions, outbound only or inbound only.
      ways: between(random, 0, 2),
      holdMs: between(random, 50, oneOf(random, [500, 3000, maxDurationMs >> 2])),
      openMs: between(random, 10, oneOf(random, [100, 3000])),
    },
  }),
  begin: ({ cluster, nodes }, { forMs, details }) => {
    const node = numberOf(details, "node") % nodes;
    const other = numberOf(details, "other");
    const ways = numberOf(details, "ways");
    const isOther = (slot: number): boolean => other < 0 || slot === other % nodes;
    const holdUs = numberOf(details, "holdMs") * 1000;
    const periodUs = holdUs + numberOf(details, "openMs") * 1000;
    const start = cluster.now;
    const end = start + forMs * 1000;
    return cluster.network.conditions.begin({
      heldUntilUs: (now) => {
        const heldUs = (now - start) % periodUs;
        return heldUs < holdUs ? Math.min(now - heldUs + holdUs, end) : now;
      },
      covers: (from, to) =>
        (ways !== 2 && from === node && isOther(to)) ||
        (ways !== 1 && to === node && isOther(from)),
    });
  },
};
