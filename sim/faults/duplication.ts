import { between } from "../draw.ts";
import { type Fault, numberOf, type WeatherSite } from "../fault.ts";

/** Duplicates a fraction of all packets. */
export const duplication: Fault<WeatherSite> = {
  name: "duplication",
  draw: (random, { longestMs }) => ({
    forMs: between(random, 1000, longestMs),
    details: { percent: between(random, 1, 100) },
  }),
  begin: ({ cluster }, { details }) =>
    cluster.network.skies.begin({ duplicates: numberOf(details, "percent") / 100 }),
};
