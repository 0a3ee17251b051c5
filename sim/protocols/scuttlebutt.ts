import {
  type ScuttlebuttOptions,
  type ScuttlebuttSettings,
  scuttlebuttSettings,
} from "../../gossip/scuttlebutt/options.ts";
import { scuttlebutt as strategy } from "../../gossip/scuttlebutt/scuttlebutt.ts";
import type { GossipContext, GossipStrategy } from "../../gossip/strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { between, chance, oneOf } from "../draw.ts";
import { invariants } from "../invariants/all.ts";
import { bounded } from "../invariants/bounded.ts";
import { noBlamelessDeath } from "../invariants/no_blameless_death.ts";
import type { Watcher } from "../observation.ts";
import type { Bounds, Protocol, Settings } from "../protocol.ts";
import { SITUATIONS } from "../campaign/situations.ts";
import { agreement } from "./scuttlebutt/agreement.ts";
import { scuttlebuttFaults } from "./scuttlebutt/faults/all.ts";
import { memory } from "./scuttlebutt/memory.ts";
import { ownKeys } from "./scuttlebutt/own_keys.ts";
import { Owners } from "./scuttlebutt/owners.ts";
import { Replicas } from "./scuttlebutt/replicas.ts";
import { SCUTTLEBUTT_SITUATIONS, ScuttlebuttSituations } from "./scuttlebutt/situations.ts";
import { Wiretap } from "./scuttlebutt/wiretap.ts";

/** The default suspicion threshold. Lower ones occasionally mark slow nodes as down. */
const DEFAULT_THRESHOLD = 20;
/** Approximate size of a digest entry with the simulator's node names. */
const ENTRY_BYTES = 16;

type Make = (settings: Settings) => GossipStrategy;

const CHARTED: Settings = Object.freeze({ gossipIntervalMs: 500, maxPacketBytes: 16_384 });

/** Scuttlebutt with a φ accrual failure detector, as in Kite. */
export const scuttlebutt: Protocol = Object.freeze(
  {
    name: "scuttlebutt",
    faults: scuttlebuttFaults,
    situations: Object.freeze([...SITUATIONS, ...SCUTTLEBUTT_SITUATIONS]),
    nodes: (random: Prng) => {
      if (chance(random, 1 / 300)) return between(random, 100, 150);
      if (chance(random, 0.04)) return between(random, 17, 40);
      return between(random, 3, oneOf(random, [5, 8, 8, 16]));
    },
    draw: (random: Prng, nodes: number) => {
      const settings = settingsOf(random, nodes);
      // Larger clusters run fewer rounds, to bound the run time.
      const rounds = nodes > 40
        ? 60
        : nodes > 16
        ? between(random, 60, 120)
        : between(random, 100, settings["downExpiryMs"] === undefined ? 250 : 400);
      return { settings, runMs: rounds * Number(settings["gossipIntervalMs"]) };
    },
    strategy: (settings: Settings) => mixed(strategy as Make, settings),
    made: (make: Make) => (settings: Settings) => mixed(make, settings),
    checksummed: () => true,
    bounds: (settings: Settings) => boundsOf(completed(settings)),
    charts: {
      base: CHARTED,
      sensitivity: {
        xLabel: "suspicionThreshold (lines: gossipIntervalMs)",
        points: [500, 1000].flatMap((gossipIntervalMs) =>
          [5, 8, 12, 16, 20, 30].map((suspicionThreshold) => ({
            line: `${gossipIntervalMs} ms`,
            x: suspicionThreshold,
            settings: { ...CHARTED, gossipIntervalMs, suspicionThreshold },
          }))
        ),
      },
    },
    watch: ({ cluster, settings: plain, situations }) => {
      const settings = completed(plain);
      const counter = new ScuttlebuttSituations(cluster, situations);
      const owners = new Owners();
      const tap = new Wiretap(cluster, (name) => packetBytesOf(plain, name), [counter]);
      const common = { facts: cluster, bounds: boundsOf(settings) };
      return [
        owners,
        // Count situations before an invariant can throw.
        counter,
        tap,
        ...invariants.filter((one) => one !== bounded && one !== noBlamelessDeath)
          .map((invariant) => invariant(common)),
        ...(settings.suspicionThreshold < DEFAULT_THRESHOLD
          ? []
          : [withoutPagedViews(noBlamelessDeath(common))]),
        ownKeys(),
        new Replicas({ facts: cluster, owners, settings }),
        memory(settings),
        agreement(cluster, tap, settings.gossipIntervalMs),
      ];

      /**
       * Skips views that need paged digests, where heartbeats are too rare for reliable detection.
       */
      function withoutPagedViews(watcher: Watcher): Watcher {
        const { maxPacketBytes, otherPacketBytes = maxPacketBytes } = plain;
        const bytes = Math.min(Number(maxPacketBytes), Number(otherPacketBytes));
        const max = Math.floor(bytes / 2 / ENTRY_BYTES);
        return {
          ...watcher,
          viewed: (proc, change) => {
            if (change.before.length <= max) watcher.viewed?.(proc, change);
          },
        };
      }
    },
  } satisfies Protocol,
);

/**
 * After the faults, detecting a crash takes up to `suspicionThreshold` maximum heartbeat intervals.
 * A return takes a rejoin round on each side, a deferred generation increase and a sync.
 */
function boundsOf(settings: ScuttlebuttSettings): Bounds {
  const { gossipIntervalMs, suspicionThreshold } = settings;
  const longestGapMs = Math.max(10_000, 20 * gossipIntervalMs);
  return {
    recoveryMs: ({ rejoinIntervalMs }) =>
      suspicionThreshold * longestGapMs + 2.2 * rejoinIntervalMs + 180_000,
    drainMs: (names) => (120 + 2 * names) * gossipIntervalMs + 120_000,
    // Another heartbeat follows a late or lost one within a few rounds.
    faultWindowMs: () => 3 * suspicionThreshold * gossipIntervalMs,
    // Failure detection is local, so false suspicions are never gossiped.
    staleSuspicionMs: () => 0,
  };
}

function settingsOf(random: Prng, nodes: number): Settings {
  const large = nodes > 16;
  const maxPacketBytes = large
    ? oneOf(random, [1400, 16_384, 16_384])
    : oneOf(random, [512, 512, 700, 1400, 1400, 16_384]);
  const gossipIntervalMs = large ? 500 : oneOf(random, [200, 500, 500, 1000]);
  // Use short expiries, so that down nodes and their tombstones are removed within the run.
  const short = !large && chance(random, 0.4)
    ? {
      suspicionThreshold: 5,
      downExpiryMs: 80 * gossipIntervalMs,
      graveyardMs: oneOf(random, [80, 160, 1000]) * gossipIntervalMs,
      leftExpiryMs: oneOf(random, [5, 20, 80]) * gossipIntervalMs,
    }
    : {};
  return Object.freeze({
    gossipIntervalMs,
    maxPacketBytes,
    compactThreshold: oneOf(random, [2, 5, 20, 500]),
    ...short,
    ...(chance(random, 0.2) ? { otherPacketBytes: oneOf(random, [512, 1400, 65_507]) } : {}),
    ...(chance(random, 0.2) ? { fanout: 3 } : {}),
    ...(chance(random, 0.2) ? { compactRatio: 1 } : {}),
    ...(chance(random, 0.3) ? { syncIntervalMs: oneOf(random, [0, 5000]) } : {}),
    ...(chance(random, 0.15) ? { maxGraves: oneOf(random, [1, 4]) } : {}),
    ...(chance(random, 0.3) ? { sweepEvery: oneOf(random, [1, 3]) } : {}),
  });
}

/** Gives every second node the packet limit `otherPacketBytes`, if it is set. */
function mixed(make: Make, plain: Settings): GossipStrategy {
  const { otherPacketBytes, ...settings } = plain;
  const one = make(settings);
  if (otherPacketBytes === undefined) return one;
  const other = make({ ...settings, maxPacketBytes: otherPacketBytes });
  return {
    ...one,
    create: (context: GossipContext) => (isOther(context.name) ? other : one).create(context),
  };
}

function packetBytesOf({ maxPacketBytes, otherPacketBytes }: Settings, name: string): number {
  return Number(
    otherPacketBytes !== undefined && isOther(name) ? otherPacketBytes : maxPacketBytes,
  );
}

function isOther(name: string): boolean {
  return name.charCodeAt(name.length - 1) % 2 === 1;
}

function completed({ otherPacketBytes: _, ...settings }: Settings): ScuttlebuttSettings {
  return scuttlebuttSettings(settings as ScuttlebuttOptions);
}
