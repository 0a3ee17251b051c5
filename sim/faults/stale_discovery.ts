import { between } from "../draw.ts";
import type { Fault } from "../fault.ts";

/** Makes discovery temporarily return the addresses of stopped processes. */
export const staleDiscovery: Fault = {
  name: "staleDiscovery",
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: {},
  }),
  begin: ({ cluster }) => {
    for (const slot of cluster.slots) slot.staleDiscovery = true;
    return () => {
      for (const slot of cluster.slots) slot.staleDiscovery = false;
    };
  },
};
