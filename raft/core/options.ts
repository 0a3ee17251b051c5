import { assertRange, type NumberRange } from "../../kit/pure/arguments.ts";

/** Returns a random number in [0, 1). */
export type Prng = () => number;

/** Settings of {@link RaftCore}. Durations in milliseconds, sizes in bytes. Members of a group should agree on all of them. */
export interface RaftOptions {
  /** The interval between heartbeats. 1 or more. @default {100} */
  readonly heartbeatMs?: number;
  /** The heartbeat pause after a caught-up learner responds. 0 or more. @default {0} */
  readonly learnerHeartbeatMs?: number;
  /**
   * The election timeout T. A follower campaigns after a random time in [T, 2T) without leader
   * contact, and a leader steps down after T without quorum contact. Must exceed `heartbeatMs`.
   * Use ten times that, and ten times the 99.9th percentile of event loop lag. @default {1000}
   */
  readonly electionTimeoutMs?: number;
  /** The lowest term in which this node campaigns. 0 or more. @default {0} */
  readonly minTerm?: number;
  /** Enables PreVote (thesis §9.6), so a rejoining node deposes no leader. @default {true} */
  readonly preVote?: boolean;
  /**
   * Whether a pre-candidate gives up when it grants a pre-vote to one with a longer log or a lower id.
   * This prevents split votes where a message takes much of an election timeout.
   *
   * @default {false}
   */
  readonly breaksTies?: boolean;
  /**
   * Whether the input `campaign` starts an election on a learner. If the voters elect it, it hands
   * them its log and steps down.
   *
   * @default {false}
   */
  readonly learnersMayCampaign?: boolean;
  /**
   * A voter that rejects a stale candidate campaigns within one heartbeat interval for each competing
   * voter. This limits that interval. 0 or more. @default {Infinity}
   */
  readonly maxCampaignSlotMs?: number;
  /**
   * Enables CheckQuorum: a leader without quorum contact steps down (thesis §6.2), and voters in
   * contact with a leader grant no votes.
   *
   * @default {true}
   */
  readonly checkQuorum?: boolean;
  /** How much longer than T a leader waits for quorum contact. 0 or more. @default {0} */
  readonly quorumGraceMs?: number;
  /**
   * Whether the leader serves reads under a lease, without a heartbeat round (thesis §6.4.1).
   * Requires `checkQuorum` and clocks within `maxClockDrift`. Every member must enable it with the
   * same T. Voters then grant no vote within T of a heartbeat or of startup. Only a leadership
   * transfer bypasses that wait; `campaign` and `forgetLeader` do not.
   *
   * @default {false}
   */
  readonly leaseReads?: boolean;
  /**
   * The maximum relative clock drift for `leaseReads`: while the fastest clock advances by T, the
   * slowest advances by more than `T × (1 − drift)`. That is the lease duration, which must exceed
   * `heartbeatMs`. 0 to below 1. @default {0.1}
   */
  readonly maxClockDrift?: number;
  /** The largest command. 1 to 64 MiB. @default {1048576} */
  readonly maxEntryBytes?: number;
  /** Maximum bytes per append; a single entry may exceed it. 1 or more. @default {1048576} */
  readonly maxAppendBytes?: number;
  /** Maximum entries per append. 1 or more. @default {4096} */
  readonly maxAppendEntries?: number;
  /** Maximum in-flight appends per follower; more only queue on disk. 1 or more. @default {4} */
  readonly maxInflightMessages?: number;
  /** Maximum in-flight bytes; one message may exceed it. 1 or more. @default {4194304} */
  readonly maxInflightBytes?: number;
  /**
   * Maximum bytes of unapplied commands on the leader. A single batch may exceed it. 1 or more.
   *
   * @default {67108864}
   */
  readonly maxUncommittedBytes?: number;
  /**
   * Maximum bytes being applied, including 16 per entry. A single entry may exceed it. 1 or more.
   * @default {4194304}
   */
  readonly maxApplyingBytes?: number;
  /**
   * Bytes of committed entries that may wait beyond those, before a follower takes no new ones. 1 or more.
   * @default {67108864}
   */
  readonly maxBacklogBytes?: number;
  /** Maximum pending reads. 1 or more. @default {65536} */
  readonly maxPendingReads?: number;
  /** Entries retained behind a snapshot for slow followers. 0 or more. @default {8192} */
  readonly trailingEntries?: number;
  /** Maximum bytes of trailing entries. 0 or more. @default {16777216} */
  readonly trailingBytes?: number;
}

/** Validated settings with defaults applied. */
export type RaftSettings = Required<RaftOptions>;

/** The largest entry accepted from a peer, regardless of `maxEntryBytes`: 64 MiB. */
export const hardMaxEntryBytes = 64 * 1024 * 1024;

/** The defaults of {@link RaftOptions}. */
export const defaultRaftSettings: RaftSettings = Object.freeze({
  heartbeatMs: 100,
  learnerHeartbeatMs: 0,
  electionTimeoutMs: 1000,
  minTerm: 0,
  preVote: true,
  breaksTies: false,
  learnersMayCampaign: false,
  maxCampaignSlotMs: Infinity,
  checkQuorum: true,
  quorumGraceMs: 0,
  leaseReads: false,
  maxClockDrift: 0.1,
  maxEntryBytes: 1024 * 1024,
  maxAppendBytes: 1024 * 1024,
  maxAppendEntries: 4096,
  maxInflightMessages: 4,
  maxInflightBytes: 4 * 1024 * 1024,
  maxUncommittedBytes: 64 * 1024 * 1024,
  maxApplyingBytes: 4 * 1024 * 1024,
  maxBacklogBytes: 64 * 1024 * 1024,
  maxPendingReads: 65_536,
  trailingEntries: 8192,
  trailingBytes: 16 * 1024 * 1024,
});

const counts = [
  "maxAppendBytes",
  "maxAppendEntries",
  "maxInflightMessages",
  "maxInflightBytes",
  "maxUncommittedBytes",
  "maxApplyingBytes",
  "maxBacklogBytes",
  "maxPendingReads",
] as const;

/**
 * Applies defaults and validates the settings.
 *
 * @throws {RangeError} When a setting is out of range.
 */
export function raftSettings(options: RaftOptions = {}): RaftSettings {
  const settings: RaftSettings = { ...defaultRaftSettings };
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && Object.hasOwn(settings, name)) {
      (settings as Record<string, unknown>)[name] = value;
    }
  }
  const fail = (name: keyof RaftSettings, rule: string): never => {
    throw new RangeError(
      `Cannot use raft settings as '${name}' must be ${rule}: current value is ${settings[name]}`,
    );
  };
  const check = (name: keyof RaftSettings, range: NumberRange) =>
    assertRange("use raft settings", name, settings[name], range);
  check("learnerHeartbeatMs", { min: 0 });
  check("maxCampaignSlotMs", { min: 0 });
  check("quorumGraceMs", { min: 0, below: Infinity });
  check("heartbeatMs", { min: 1, below: Infinity });
  if (
    !(settings.electionTimeoutMs > settings.heartbeatMs && settings.electionTimeoutMs < Infinity)
  ) fail("electionTimeoutMs", "more than 'heartbeatMs'");
  for (const name of counts) check(name, { type: "safe integer", min: 1 });
  for (const name of ["trailingEntries", "trailingBytes", "minTerm"] as const) {
    check(name, { type: "safe integer", min: 0 });
  }
  check("maxEntryBytes", { type: "integer", min: 1, max: hardMaxEntryBytes });
  check("maxClockDrift", { min: 0, below: 1 });
  if (settings.leaseReads && !settings.checkQuorum) {
    fail("checkQuorum", "true as 'leaseReads' is");
  }
  if (settings.leaseReads && leaseMs(settings) <= settings.heartbeatMs) {
    fail("maxClockDrift", "so small that a lease outlasts a heartbeat");
  }
  return Object.freeze(settings);
}

/** Returns the lease duration on the leader's clock, from the start of a round (thesis §6.4.1). */
export function leaseMs(
  { electionTimeoutMs, maxClockDrift }: Pick<RaftSettings, "electionTimeoutMs" | "maxClockDrift">,
): number {
  return electionTimeoutMs * (1 - maxClockDrift);
}
