import type { Prng } from "../../kit/pure/prng.ts";
import { pushPullIntervalMs, suspicionTimeoutMs } from "../../gossip/swim/formulas.ts";
import {
  type SwimOptions,
  type SwimPreset,
  type SwimSettings,
  swimSettings,
} from "../../gossip/swim/options.ts";
import { swim as strategy } from "../../gossip/swim/swim.ts";
import { between, chance, oneOf } from "../draw.ts";
import { faults } from "../faults/all.ts";
import { invariants } from "../invariants/all.ts";
import type { Bounds, Protocol, Settings } from "../protocol.ts";
import { SITUATIONS } from "../campaign/situations.ts";
import { incarnationsGrow } from "./swim/incarnations_grow.ts";
import { noReturn } from "./swim/no_return.ts";
import { SWIM_SITUATIONS, SwimSituations } from "./swim/situations.ts";
import { suspectedFirst } from "./swim/suspected_first.ts";
import { viewsGrow } from "./swim/views_grow.ts";
import { Wiretap } from "./swim/wiretap.ts";

/** Duration of the fault phase for each preset. */
const RUN_MS: Readonly<Record<SwimPreset, number>> = {
  fast: 90_000,
  lan: 180_000,
  ckit: 400_000,
  wan: 600_000,
};
/** memberlist's message type of a checksummed packet. */
const CHECKSUMMED = 12;
/** memberlist's message type of a label header. */
const LABELLED = 244;

const CHARTED: Settings = Object.freeze({ preset: "lan", compression: false });

/** SWIM with Lifeguard, compatible with memberlist and ckit. */
export const swim: Protocol = Object.freeze(
  {
    name: "swim",
    faults,
    situations: Object.freeze([...SITUATIONS, ...SWIM_SITUATIONS]),
    draw: (random: Prng) => {
      const preset = oneOf<SwimPreset>(random, ["fast", "fast", "fast", "lan", "ckit"]);
      const runMs = Math.floor(RUN_MS[preset] * (0.5 + random()));
      return { settings: settingsOf(random, preset), runMs };
    },
    strategy: (settings: Settings) => strategy(settings as SwimOptions),
    checksummed: (packet: Uint8Array) =>
      packet[packet[0] === LABELLED ? 2 + packet[1]! : 0] === CHECKSUMMED,
    bounds: (settings: Settings) => boundsOf(swimSettings(settings as SwimOptions)),
    charts: {
      base: CHARTED,
      sensitivity: {
        xLabel: "suspicionMult (lines: suspicionMaxTimeoutMult)",
        coincide: "The lines overlap because the maximum applies only to unconfirmed suspicions, " +
          "and here peers confirm them immediately",
        points: [1, 2, 6].flatMap((max) =>
          [1, 2, 3, 4, 6].map((mult) => ({
            line: `max ×${max}`,
            x: mult,
            settings: { ...CHARTED, suspicionMult: mult, suspicionMaxTimeoutMult: max },
          }))
        ),
      },
    },
    watch: ({ cluster, settings, situations }) => {
      const tap = new Wiretap();
      const context = { facts: cluster, tap, settings: swimSettings(settings as SwimOptions) };
      const common = { facts: cluster, bounds: boundsOf(context.settings) };
      return [
        // Count situations before an invariant can throw.
        new SwimSituations(cluster, tap, situations),
        ...invariants.map((invariant) => invariant(common)),
        ...[incarnationsGrow, viewsGrow, noReturn, suspectedFirst].map((invariant) =>
          invariant(context)
        ),
      ];
    },
  } satisfies Protocol,
);

/**
 * After the faults, detecting a death takes a probe at the worst local health plus an unconfirmed
 * suspicion. A return takes a rejoin round on each side. Two push/pulls repair the remainder.
 */
function boundsOf(settings: SwimSettings): Bounds {
  const slowestProbesMs = 3 * settings.awarenessMaxMultiplier * settings.probeIntervalMs;
  const suspicionMs = (nodes: number): number =>
    suspicionTimeoutMs(nodes, settings) * settings.suspicionMaxTimeoutMult;
  return {
    recoveryMs: ({ names, rejoinIntervalMs }) =>
      slowestProbesMs + suspicionMs(names) +
      2 * pushPullIntervalMs(names, settings.pushPullIntervalMs) + 2.2 * rejoinIntervalMs +
      settings.gossipToTheDeadMs + 60_000,
    // Some broadcasts reach only one node per round.
    drainMs: (names) => names * 64 * settings.gossipIntervalMs + 60_000,
    // The maximum suspicion timeout, plus the slowest probes before and after it.
    faultWindowMs: (nodes) => suspicionMs(2 * nodes) + slowestProbesMs,
    // A node that misses a refutation spreads the death in its next push/pull. Allow a second
    // interval for the suspicions that this causes.
    staleSuspicionMs: (nodes) => 2 * pushPullIntervalMs(2 * nodes, settings.pushPullIntervalMs),
  };
}

function settingsOf(random: Prng, preset: SwimPreset): Settings {
  return Object.freeze({
    preset,
    compression: chance(random, 0.2),
    ...(chance(random, 0.3) ? { maxPacketBytes: oneOf(random, [512, 1400, 65_536]) } : {}),
    ...(chance(random, 0.2) ? { gossipNodes: between(random, 1, 4) } : {}),
    ...(chance(random, 0.15) ? { indirectChecks: between(random, 1, 5) } : {}),
  });
}
