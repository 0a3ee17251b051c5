/**
 * Every interval that follows from a member's lease. No other file scales a lease, which the lint
 * rule `purity/timing` enforces. `docs/internals/timing.md` has the table of waits.
 *
 * @module
 */

/**
 * A call waits this long for a leader, a majority or its member's join, whatever the lease is.
 * Clients send it with their requests for locks, and released members refuse a longer one.
 */
export const CALL_TIMEOUT_MS = 30_000;

/** Each lasts `leases`, or fits `perLease` times into one, within its bounds. */
const INTERVALS = {
  // Sessions
  /** Between renewals or heartbeats, so that a lease survives the loss of two. */
  renewalMs: { perLease: 4 },
  /** A renewal is overdue once half of the next interval has passed too. */
  overdueMs: { leases: 0.4 },
  /** A wait for a controller or leader, which leaves time to turn to its successor. */
  attemptMs: { perLease: 2 },
  /** Raft's election timeout: short, so that an election costs no member its lease. */
  electionMs: { perLease: 5, minMs: 100, maxMs: 1_000 },
  /** A Raft member has lost its quorum after more than an election, and than two renewals. */
  quorumMs: { leases: 0.6, minMs: 2_000 },

  // Failures
  /** A leader demotes a silent follower only after a crash would have ended its session. */
  demotionMs: { leases: 1.2 },
  /** Bounds a failover: an election, the lease that the new controller outwaits, and its commits. */
  failoverMs: { leases: 2 },
  /** A failover, a new session, and the return of its partitions. */
  recoveryMs: { leases: 4 },
  /** A member with damaged files waits this long for the others, which may be starting too. */
  repairMs: { leases: 4, minMs: 10_000 },
  /** The only seed listens this long before it bootstraps, as its former cluster may be paused. */
  soleSeedMs: { leases: 2 },
  /** A member that serves for three recoveries is no longer held to its earlier failures. */
  stableMs: { leases: 12 },
  /** A disk hangs if a write takes longer than a slow volume needs. */
  hungDiskMs: { leases: 1, minMs: 5_000 },
  /** A state is stale after longer than the transport takes to replace a dead connection. */
  staleStateMs: { leases: 1, minMs: 4_000 },
  /** The part of `staleStateMs` for which a member must have known that it is behind. */
  behindMs: { perLease: 2, minMs: 2_000 },

  // Requests
  /** Between attempts that an exit or a shutdown waits for. */
  pollMs: { perLease: 50, maxMs: 250 },
  /** Between attempts to reach a controller, and between its ticks: each adds to a failover. */
  retryMs: { perLease: 20, maxMs: 250 },
  /** Between checks of a condition that can last, such as an outage of a database. */
  checkMs: { perLease: 8, maxMs: 250 },
  /** A wait for a healthy peer or database, after which the caller can go on without it. */
  responseMs: { perLease: 4 },
  /** A request between members times out only after any pause that its peer's session survives. */
  requestMs: { leases: 2 },

  // Event loops
  /** Timers that keep being this late delay every call, which health reports. */
  lagMs: { perLease: 100, minMs: 50 },
  /** Health reports timers that are repeatedly this late, well before they cost a lease. */
  blockedMs: { perLease: 6, minMs: 400 },
  /** With such turns, the 24 hops of two renewals and an election take a whole lease. */
  slowTurnMs: { perLease: 25 },
  /** Slow turns in a row that take less are a hiccup, which is not worth a longer failover. */
  hiccupMs: { leases: 0.24 },
  /** A stall: clearly more than jitter, but less than the interval between renewals. */
  stallMs: { perLease: 5 },

  // etcd and PostgreSQL
  /** A new controller's wait for the other members, which adds to a failover. */
  takeoverMs: { perLease: 20 },
  /** The most that one turn counts toward a timeout, so that an attempt spans seven. */
  externalTurnMs: { perLease: 15 },
  /** Between a controller's writes of its key, so that four are missed before a takeover. */
  beatMs: { perLease: 8 },
  /** A call to etcd, so that an attempt can try three endpoints. Each may wait for a disk. */
  etcdCallMs: { leases: 0.14, minMs: 250 },
} as const;

type Rule = Partial<Record<"leases" | "perLease" | "minMs" | "maxMs", number>>;

/** The intervals of one lease. A wait for another member's failover uses `Strategy.failoverMs`. */
export type Timing = { readonly [Name in keyof typeof INTERVALS]: number };

/** Derives all intervals from a lease. */
export function timingOf(leaseMs: number): Timing {
  const names = Object.keys(INTERVALS) as (keyof Timing)[];
  return Object.fromEntries(names.map((name) => [name, intervalOf(leaseMs, name)])) as Timing;
}

/** Derives one interval, for code that runs often. */
export function intervalOf(leaseMs: number, name: keyof Timing): number {
  const { leases = 1, perLease = 1, minMs = 0, maxMs = Infinity }: Rule = INTERVALS[name];
  return Math.min(maxMs, Math.max(minMs, leaseMs * leases / perLease));
}

/** The part of any lease that its holder uses, which tolerates 10 % clock drift. */
export function usableMs(leaseMs: number): number {
  return 0.9 * leaseMs;
}

/**
 * The lease that a member usually holds, and the one that it asks for while it is slow. By default
 * the latter outlasts 24 hops of 300 ms. Slow hops need more of both, as the usual lease must last
 * until the extension arrives. The factor of 1.4 keeps a failover within two configured leases.
 */
export function leaseLengthsOf(leaseMs: number, hasSlowHops: boolean): readonly [number, number] {
  const reserveMs = hasSlowHops ? Math.min(3_500, Math.floor(1.4 * leaseMs)) : 0;
  return [Math.max(leaseMs, reserveMs), Math.min(60_000, (hasSlowHops ? 4 : 3) * leaseMs)];
}
