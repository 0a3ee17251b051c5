import { between } from "../draw.ts";
import { type Fault, numberOf } from "../fault.ts";

/** Maximum number of joining nodes. More would only slow the run. */
const MAX_JOINERS = 60;

/** Starts many new nodes simultaneously. */
export const joinStorm: Fault = {
  name: "joinStorm",
  draw: (random, { nodes }) => ({
    forMs: 0,
    details: {
      count: between(random, 2, Math.max(3, Math.min(nodes, MAX_JOINERS))),
      stay: between(random, 0, 1),
    },
  }),
  begin: ({ cluster, boot, wanted, later }, { details }) => {
    const { clusterName } = cluster.slots[0]!;
    for (let i = 0; i < numberOf(details, "count"); i++) {
      const { index } = cluster.slot({ name: `storm${cluster.slots.length}`, clusterName });
      wanted.add(index);
      boot(index);
      if (numberOf(details, "stay") === 1) continue;
      later(5000 + 100 * i, () => {
        wanted.delete(index);
        cluster.running(index)?.leave();
      });
    }
  },
};
