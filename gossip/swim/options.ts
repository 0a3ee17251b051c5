import { defaultWireLimits, type WireLimits, wireLimits } from "./wire/limits.ts";
import { Keyring } from "./wire/transforms/keyring.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { assertBoolean, assertRange } from "../../kit/pure/arguments.ts";

/**
 * A set of defaults. The time from a crash until every survivor detects it was measured in the simulator at 150 nodes.
 *
 * | preset | crash known everywhere | trade-off |
 * | --- | --- | --- |
 * | `ckit` | 49 to 72 s | ckit's settings, for clusters with Go nodes: minimal traffic, tolerates a 20 s pause |
 * | `lan` | 10 to 12 s | memberlist's LAN settings: five times the probes, tolerates a 4 s pause, 1400-byte packets |
 * | `wan` | 70 to 80 s | memberlist across regions: a probe may take 3 s, an exchange 30 s |
 * | `fast` | 2.4 to 3.4 s | sixteen times the probes of `ckit`; a stall of 2 s (0.9 s in clusters of up to ten), as of a long garbage collection, costs a false death, until the node refutes it |
 */
export type SwimPreset = "ckit" | "lan" | "wan" | "fast";

/** Settings of {@link swim}. Durations in milliseconds. All nodes of a cluster should agree on all but the last six. */
export interface SwimOptions {
  /** The preset that supplies the defaults. @default {"ckit"} */
  readonly preset?: SwimPreset;
  /** Interval between probes. 1 or more. @default {5000} */
  readonly probeIntervalMs?: number;
  /** Timeout of a direct probe, after which indirect probes start; less than the interval. @default {2000} */
  readonly probeTimeoutMs?: number;
  /** Number of peers asked to probe an unresponsive node. 0 or more. @default {3} */
  readonly indirectChecks?: number;
  /** Scales the time from suspicion to death: `mult × max(1, log₁₀ n) × probeIntervalMs`. 1 or more. @default {4} */
  readonly suspicionMult?: number;
  /** Timeout multiplier for an unconfirmed suspicion. 1 or more. @default {6} */
  readonly suspicionMaxTimeoutMult?: number;
  /** Scales how many packets carry one broadcast: `mult × ⌈log₁₀(n + 1)⌉`. 1 or more. @default {4} */
  readonly retransmitMult?: number;
  /** Bound of the factor by which bad local health slows probes down. 1 or more. @default {8} */
  readonly awarenessMaxMultiplier?: number;
  /** Interval between gossip rounds while broadcasts are queued. 1 or more. @default {200} */
  readonly gossipIntervalMs?: number;
  /**
   * Minimum time since the last round for a new update to be gossiped early. 0 or more. At {@link gossipIntervalMs} or above, every
   * update waits for the next round, as in memberlist. @default {gossipIntervalMs / 4}
   */
  readonly gossipGapMs?: number;
  /** Number of peers per gossip round. 1 or more. @default {3} */
  readonly gossipNodes?: number;
  /** Time for which dead nodes still receive gossip, and records of dead and departed nodes are kept. @default {30000} */
  readonly gossipToTheDeadMs?: number;
  /** Interval between full state exchanges with a random node; scaled up beyond 32 nodes. 0 disables them, and those that repair a missed update. @default {30000} */
  readonly pushPullIntervalMs?: number;
  /** Timeout of one exchange. 1 or more. @default {2000} */
  readonly streamTimeoutMs?: number;
  /** Time after which a dead node's name may be reused at another address without a newer generation. 0: never. @default {0} */
  readonly deadNodeReclaimMs?: number;
  /** Timeout of a graceful leave. @default {5000} */
  readonly leaveTimeoutMs?: number;
  /** Maximum size of a packet filled with broadcasts. 512 or more. @default {10485760} */
  readonly maxPacketBytes?: number;
  /** Whether packets and exchanges are compressed. @default {true} */
  readonly compression?: boolean;
  /** Encrypts everything (AES-GCM); ckit never does. @default {undefined} */
  readonly keyring?: Keyring;
  /** With a keyring: whether plain traffic is refused. @default {true} */
  readonly verifyIncoming?: boolean;
  /** With a keyring: whether outgoing traffic is encrypted. @default {true} */
  readonly verifyOutgoing?: boolean;
  /** Whether the generation is advertised, in 11 bytes of metadata. Without it, updates reach this node as they reach a Go node. @default {true} */
  readonly announceGeneration?: boolean;
  /**
   * Timer delay above which this process counts as paused: local health worsens by one, and timeouts during the pause raise no
   * suspicion. @default {min(500, max(100, probeTimeoutMs / 4))}
   */
  readonly lagThresholdMs?: number;
  /** Lifetime of the tombstone of a removed (name, generation). @default {900000} */
  readonly collectedMemoryMs?: number;
  /** Maximum number of tombstones. @default {4096} */
  readonly maxCollectedNames?: number;
  /** Maximum number of member records; further nodes are rejected. 1 or more. @default {65536} */
  readonly maxMembers?: number;
  /** Addresses that one join dials at a time. 1 or more. @default {5} */
  readonly joinConcurrency?: number;
  /** Limits on the memory used to decode a peer's messages. @default {defaultWireLimits} */
  readonly limits?: Partial<WireLimits>;
}

/** Complete, checked settings. */
export type SwimSettings =
  & Required<Omit<SwimOptions, "preset" | "keyring" | "limits">>
  & { readonly keyring: Keyring | undefined; readonly limits: WireLimits };

type Timing = Omit<SwimSettings, "lagThresholdMs" | "gossipGapMs">;

const ckit: Timing = Object.freeze({
  probeIntervalMs: 5000,
  probeTimeoutMs: 2000,
  indirectChecks: 3,
  suspicionMult: 4,
  suspicionMaxTimeoutMult: 6,
  retransmitMult: 4,
  awarenessMaxMultiplier: 8,
  gossipIntervalMs: 200,
  gossipNodes: 3,
  gossipToTheDeadMs: 30_000,
  pushPullIntervalMs: 30_000,
  streamTimeoutMs: 2000,
  deadNodeReclaimMs: 0,
  leaveTimeoutMs: 5000,
  maxPacketBytes: 10 * 1024 * 1024,
  compression: true,
  keyring: undefined,
  verifyIncoming: true,
  verifyOutgoing: true,
  announceGeneration: true,
  collectedMemoryMs: 15 * 60_000,
  maxCollectedNames: 4096,
  maxMembers: 65_536,
  joinConcurrency: 5,
  limits: defaultWireLimits,
});

const lan: Timing = Object.freeze({
  ...ckit,
  probeIntervalMs: 1000,
  probeTimeoutMs: 500,
  streamTimeoutMs: 10_000,
  maxPacketBytes: 1400,
});

const presets: Readonly<Record<SwimPreset, Timing>> = Object.freeze({
  ckit,
  lan,
  wan: Object.freeze({
    ...lan,
    probeIntervalMs: 5000,
    probeTimeoutMs: 3000,
    suspicionMult: 6,
    gossipIntervalMs: 500,
    gossipNodes: 4,
    gossipToTheDeadMs: 60_000,
    pushPullIntervalMs: 60_000,
    streamTimeoutMs: 30_000,
  }),
  fast: Object.freeze({
    ...ckit,
    probeIntervalMs: 300,
    probeTimeoutMs: 150,
    suspicionMult: 3,
    suspicionMaxTimeoutMult: 1.5,
    gossipIntervalMs: 100,
  }),
});

const minima: Readonly<Record<string, number>> = Object.freeze({
  probeIntervalMs: 1,
  probeTimeoutMs: 1,
  indirectChecks: 0,
  suspicionMult: 1,
  suspicionMaxTimeoutMult: 1,
  retransmitMult: 1,
  awarenessMaxMultiplier: 1,
  gossipIntervalMs: 1,
  gossipGapMs: 0,
  gossipNodes: 1,
  gossipToTheDeadMs: 0,
  pushPullIntervalMs: 0,
  streamTimeoutMs: 1,
  deadNodeReclaimMs: 0,
  leaveTimeoutMs: 0,
  maxPacketBytes: 512,
  lagThresholdMs: 1,
  collectedMemoryMs: 0,
  maxCollectedNames: 0,
  maxMembers: 1,
  joinConcurrency: 1,
});

/** Options whose defaults come from others. */
const derived: ReadonlySet<string> = new Set(["lagThresholdMs", "gossipGapMs"]);

const integers: ReadonlySet<string> = new Set([
  "indirectChecks",
  "awarenessMaxMultiplier",
  "gossipNodes",
  "maxPacketBytes",
  "maxCollectedNames",
  "maxMembers",
  "joinConcurrency",
]);

const flags = ["compression", "verifyIncoming", "verifyOutgoing", "announceGeneration"] as const;

/**
 * Applies the preset's defaults and validates the options.
 *
 * @throws {RangeError} When one is outside its range; the message names it.
 * @throws {TypeError} When an option is unknown or has the wrong type.
 */
export function swimSettings(options: SwimOptions | SwimPreset = {}): SwimSettings {
  const { preset = "ckit", ...chosen } = typeof options === "string"
    ? { preset: options }
    : options;
  const defaults: Timing | undefined = Object.hasOwn(presets, preset) ? presets[preset] : undefined;
  if (defaults === undefined) {
    throw new RangeError(
      `Cannot configure SWIM as 'preset' must be ckit, lan, wan or fast: current value is ${preset}`,
    );
  }
  const known = new Set(["preset", ...Object.keys(defaults), ...derived]);
  assertKnown("configure SWIM", chosen, [...known]);
  const given = Object.entries(chosen).filter(([, value]) => value !== undefined);
  const probeTimeoutMs = chosen.probeTimeoutMs ?? defaults.probeTimeoutMs;
  const gossipIntervalMs = chosen.gossipIntervalMs ?? defaults.gossipIntervalMs;
  const settings: SwimSettings = {
    ...defaults,
    gossipGapMs: gossipIntervalMs / 4,
    lagThresholdMs: Math.min(500, Math.max(100, probeTimeoutMs / 4)),
    ...Object.fromEntries(given),
    limits: wireLimits(chosen.limits),
  };
  for (const name of flags) assertBoolean("configure SWIM", name, settings[name]);
  if (settings.keyring !== undefined && !(settings.keyring instanceof Keyring)) {
    throw new TypeError(
      "Cannot configure SWIM as 'keyring' must be a Keyring: current value is none",
    );
  }
  for (const [name, min] of Object.entries(minima)) {
    const type = integers.has(name) ? "integer" : "finite number";
    assertRange("configure SWIM", name, Reflect.get(settings, name), { type, min });
  }
  if (settings.probeTimeoutMs >= settings.probeIntervalMs) {
    throw new RangeError(
      `Cannot configure SWIM as 'probeTimeoutMs' must be less than 'probeIntervalMs' ${settings.probeIntervalMs}: current value is ${settings.probeTimeoutMs}`,
    );
  }
  return Object.freeze(settings);
}
