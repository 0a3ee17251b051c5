import { between } from "../draw.ts";
import { type Fault, numberOf } from "../fault.ts";

/** Temporarily runs a second node with a duplicate name. */
export const twin: Fault = {
  name: "twin",
  draw: (random, { nodes, maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { node: between(random, 0, nodes - 1) },
  }),
  begin: ({ cluster, nodes, boot }, { details }) => {
    const original = cluster.slots[numberOf(details, "node") % nodes]!;
    if (original.process?.phase !== "running") return;
    const { name, clusterName, index } = original;
    const double = cluster.slot({ name, clusterName });
    boot(double.index);
    return () => {
      cluster.running(double.index)?.crash();
      cluster.excuse(index);
    };
  },
};
