import { between } from "../draw.ts";
import { type Fault, numberOf, type WeatherSite } from "../fault.ts";

/** Corrupts or truncates a fraction of packets. */
export const corruption: Fault<WeatherSite> = {
  name: "corruption",
  draw: (random, { longestMs }) => ({
    forMs: between(random, 1000, longestMs),
    details: { percent: between(random, 1, 40) },
  }),
  begin: ({ cluster }, { details }) =>
    cluster.network.skies.begin({ corrupts: numberOf(details, "percent") / 100 }),
};
