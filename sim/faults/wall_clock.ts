import { between } from "../draw.ts";
import { type Fault, numberOf } from "../fault.ts";

const YEAR_MS = 365 * 86_400_000;

/** Restarts a node with its wall clock, and thus its generation, off by up to ten years. */
export const wallClock: Fault = {
  name: "wallClock",
  draw: (random, { nodes }) => ({
    forMs: 0,
    details: {
      node: between(random, 0, nodes - 1),
      offsetMs: between(random, -10 * YEAR_MS, 10 * YEAR_MS),
      moves: between(random, 0, 1),
    },
  }),
  begin: ({ cluster, nodes, boot }, { details }) => {
    const node = numberOf(details, "node") % nodes;
    const process = cluster.running(node);
    cluster.slots[node]!.wallOffsetMs = numberOf(details, "offsetMs");
    if (process?.phase !== "running") return;
    process.crash();
    boot(node, { address: numberOf(details, "moves") === 1 ? "new" : "same" });
  },
};
