import { assertOptions, assertRange } from "../../kit/pure/arguments.ts";

/**
 * Settings of {@link scuttlebutt}. Durations in milliseconds. Names and meanings follow Kite, which calls `maxPacketBytes` the maximum
 * packet size.
 */
export interface ScuttlebuttOptions {
  /** Interval between rounds, with ±5% jitter. 50 to 60000. @default {500} */
  readonly gossipIntervalMs?: number;
  /**
   * Maximum size of an outbound packet, including the header; inbound packets may always have 65535
   * bytes. 512 to 65507. Over HTTP/2, where packets need not fit in a datagram, 16384 carries the
   * digest of about 740 nodes instead of 61, at up to twelve times the idle traffic in a large
   * cluster.
   *
   * @default {1400}
   */
  readonly maxPacketBytes?: number;
  /**
   * Number of mean heartbeat intervals without a heartbeat after which a peer is down. 20 corresponds to a φ of 8.7 (see
   * {@link PhiEstimator}). 4 or more. @default {20}
   */
  readonly suspicionThreshold?: number;
  /** Number of tombstones that triggers compaction, which drops them and resends all other local keys. 1 or more. @default {500} */
  readonly compactThreshold?: number;
  /**
   * Tombstones per live key that compaction also requires. 0 or more. Above `compactThreshold + max(1, compactRatio) · maxKeys`
   * tombstones it runs immediately. Must match on all nodes, like `maxKeys`. @default {0}
   */
  readonly compactRatio?: number;
  /** Timeout of one stream exchange. 1 or more. @default {10000} */
  readonly streamTimeoutMs?: number;
  /** Number of live peers contacted per round. 1 or more. @default {1} */
  readonly fanout?: number;
  /** Number of heartbeat intervals sampled per peer. 1 or more. @default {100} */
  readonly windowSize?: number;
  /**
   * Retention of a down node and its keys. At least `16 · suspicionThreshold · gossipIntervalMs`.
   *
   * @default {max(900000, 16 · suspicionThreshold · gossipIntervalMs)}
   */
  readonly downExpiryMs?: number;
  /** Retention of a node that left. 1 or more. @default {60000} */
  readonly leftExpiryMs?: number;
  /**
   * Lifetime of a removed node's tombstone, which rejects that generation unless it shows new
   * activity. At least `downExpiryMs`.
   *
   * @default {max(1800000, 2 · downExpiryMs)}
   */
  readonly graveyardMs?: number;
  /** Maximum number of node tombstones. 1 or more. @default {4096} */
  readonly maxGraves?: number;
  /** Interval between full anti-entropy exchanges with a random peer, with ±5% jitter. 0 disables them. @default {60000} */
  readonly syncIntervalMs?: number;
  /** Maximum number of known nodes; more are ignored. 2 or more. @default {10000} */
  readonly maxNodes?: number;
  /** Maximum size of a local value in bytes. 1 to 1000000. @default {65536} */
  readonly maxValueBytes?: number;
  /** Size in bytes above which a local value is reported as large. 0 or more. @default {4096} */
  readonly warnValueBytes?: number;
  /** Maximum live keys per node. 1 or more. Must match on all nodes, because each enforces its limit on peers too. @default {10000} */
  readonly maxKeys?: number;
  /** Maximum bytes of a node's live keys and values. 1 or more. Must match on all nodes, like `maxKeys`. @default {8388608} */
  readonly maxNodeBytes?: number;
  /** Number of rounds between expiry and compaction sweeps. 1 or more. @default {10} */
  readonly sweepEvery?: number;
  /** Maximum bytes of a stream request or response, which bounds buffering. 1048576 or more. @default {67108864} */
  readonly maxStreamBytes?: number;
}

/** Complete, checked settings. */
export type ScuttlebuttSettings = Required<ScuttlebuttOptions>;

/**
 * Returns the maximum number of tombstones per owner. Above it the owner compacts immediately, so
 * peers can reject larger states.
 */
export function maxTombstones(
  { maxKeys, compactThreshold, compactRatio }: ScuttlebuttSettings,
): number {
  return compactThreshold + Math.ceil(Math.max(1, compactRatio) * maxKeys);
}

type Range = readonly [min: number, max: number, kind: "integer" | "number"];

const ranges: Readonly<Record<keyof ScuttlebuttSettings, Range>> = Object.freeze({
  gossipIntervalMs: [50, 60_000, "number"],
  maxPacketBytes: [512, 65_507, "integer"],
  suspicionThreshold: [4, 1e6, "number"],
  compactThreshold: [1, 1e9, "integer"],
  compactRatio: [0, 1e9, "number"],
  streamTimeoutMs: [1, 1e9, "number"],
  fanout: [1, 1000, "integer"],
  windowSize: [1, 100_000, "integer"],
  downExpiryMs: [1, 1e12, "number"],
  leftExpiryMs: [1, 1e12, "number"],
  graveyardMs: [1, 1e13, "number"],
  maxGraves: [1, 1e7, "integer"],
  syncIntervalMs: [0, 1e12, "number"],
  maxNodes: [2, 1e6, "integer"],
  maxValueBytes: [1, 1_000_000, "integer"],
  warnValueBytes: [0, 1e9, "integer"],
  maxKeys: [1, 1e7, "integer"],
  maxNodeBytes: [1, 1e9, "integer"],
  sweepEvery: [1, 1e6, "integer"],
  maxStreamBytes: [1 << 20, 2 ** 31, "integer"],
});

/**
 * Applies defaults and validates the options.
 *
 * @throws {RangeError} When one is outside its range; the message names it.
 * @throws {TypeError} When the options are not an object, or an option is unknown.
 */
export function scuttlebuttSettings(options: ScuttlebuttOptions = {}): ScuttlebuttSettings {
  assertOptions("configure Scuttlebutt", options, Object.keys(ranges));
  const { gossipIntervalMs = 500, suspicionThreshold = 20 } = options;
  // Half the expiry must be four times the detection time under the prior alone, or updates about
  // dead nodes could outlast their removal.
  const minDownExpiryMs = 16 * suspicionThreshold * gossipIntervalMs;
  const downExpiryMs = options.downExpiryMs ?? Math.max(900_000, minDownExpiryMs);
  const settings: ScuttlebuttSettings = {
    gossipIntervalMs,
    maxPacketBytes: options.maxPacketBytes ?? 1400,
    suspicionThreshold,
    compactThreshold: options.compactThreshold ?? 500,
    compactRatio: options.compactRatio ?? 0,
    streamTimeoutMs: options.streamTimeoutMs ?? 10_000,
    fanout: options.fanout ?? 1,
    windowSize: options.windowSize ?? 100,
    downExpiryMs,
    leftExpiryMs: options.leftExpiryMs ?? 60_000,
    graveyardMs: options.graveyardMs ?? Math.max(1_800_000, 2 * downExpiryMs),
    maxGraves: options.maxGraves ?? 4096,
    syncIntervalMs: options.syncIntervalMs ?? 60_000,
    maxNodes: options.maxNodes ?? 10_000,
    maxValueBytes: options.maxValueBytes ?? 65_536,
    warnValueBytes: options.warnValueBytes ?? 4096,
    maxKeys: options.maxKeys ?? 10_000,
    maxNodeBytes: options.maxNodeBytes ?? 8 << 20,
    sweepEvery: options.sweepEvery ?? 10,
    maxStreamBytes: options.maxStreamBytes ?? 64 << 20,
  };

  for (const [name, [min, max, type]] of Object.entries(ranges)) {
    assertRange("configure Scuttlebutt", name, Reflect.get(settings, name), { type, min, max });
  }
  if (downExpiryMs < minDownExpiryMs) {
    throw new RangeError(
      `Cannot configure Scuttlebutt as 'downExpiryMs' must be at least ${minDownExpiryMs}, 16 times suspicionThreshold times gossipIntervalMs: current value is ${downExpiryMs}`,
    );
  }
  if (settings.graveyardMs < downExpiryMs) {
    throw new RangeError(
      `Cannot configure Scuttlebutt as 'graveyardMs' must be at least 'downExpiryMs' ${downExpiryMs}: current value is ${settings.graveyardMs}`,
    );
  }
  return Object.freeze(settings);
}
