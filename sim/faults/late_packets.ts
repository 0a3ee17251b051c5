import { between } from "../draw.ts";
import { type Fault, type NetworkSite, numberOf } from "../fault.ts";

/** Redelivers packets up to minutes later, when they may refer to a previous generation. */
export const latePackets: Fault<NetworkSite> = {
  name: "latePackets",
  draw: (random, { maxDurationMs }) => ({
    forMs: between(random, 1000, maxDurationMs),
    details: { percent: between(random, 1, 15), mostMs: between(random, 1000, maxDurationMs) },
  }),
  begin: ({ cluster }, { details }) => {
    const maxUs = numberOf(details, "mostMs") * 1000;
    return cluster.network.conditions.begin({
      echoes: numberOf(details, "percent") / 100,
      echoUs: (random) => 1 + random() * maxUs,
    });
  },
};
