import { between, oneOf } from "../../../draw.ts";
import { numberOf } from "../../../fault.ts";
import type { GroupFault } from "./group_site.ts";

/** Slows each step on one machine, which delays its effects and timers and fills its inbox. */
export const slowCpu: GroupFault = {
  name: "slowCpu",
  weight: 2,
  draw: (random, { nodes, maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: {
      node: between(random, 0, nodes - 1),
      leader: between(random, 0, 1),
      stepMs: oneOf(random, [1, 5, 20, 100]),
    },
  }),
  begin: ({ cluster, nodes }, { details }) => {
    const leader = numberOf(details, "leader") === 1 ? cluster.leader?.slot : undefined;
    const machine = cluster.machines[leader ?? numberOf(details, "node") % nodes]!;
    machine.stepUs = numberOf(details, "stepMs") * 1000;
    return () => machine.stepUs = 0;
  },
};
