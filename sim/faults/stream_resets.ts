import { between } from "../draw.ts";
import { type Fault, numberOf } from "../fault.ts";

/** Resets a fraction of streams during the request or the response. */
export const streamResets: Fault = {
  name: "streamResets",
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { percent: between(random, 5, 80) },
  }),
  begin: ({ cluster }, { details }) =>
    cluster.network.conditions.begin({ resets: numberOf(details, "percent") / 100 }),
};
