/**
 * The interface that all coordination strategies implement.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Faults } from "../../kit/faults.ts";
import type { Logger } from "../../kit/logger.ts";
import type { Finding } from "./core/health/address_checks.ts";
import type { Durations } from "../../kit/pure/durations.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import type { Protocols } from "../../transport/protocols/protocols.ts";
import type { Transport } from "../../transport/transport.ts";
import type { Discovery } from "../../discovery/discovery.ts";
import type { VoteOutlook } from "./core/bootstrap/kept_votes.ts";
import type { Command, Outcome } from "./core/commands.ts";
import type { Instant } from "./core/sessions/lease.ts";
import type { MemoryReport } from "./core/replicas/partition_sizes.ts";
import type { MemberId, Profile, State } from "./core/state.ts";
import type { Candidate } from "./seeds/candidates.ts";
import type { PartitionStorage } from "./core/persistence/partition_storage.ts";
import type { Damage } from "./storage/damage.ts";
import type { TurnClock } from "../../kit/scheduling/turn_clock.ts";
import type { Timing } from "./core/timing.ts";

/** Clocks, randomness and scheduling, real or simulated. */
export interface Environment {
  readonly clock: Clock;
  /** Wall time in milliseconds since 1970. */
  readonly wallMs: () => number;
  readonly random: Prng;
  /** Calls back in a later turn of the event loop. */
  readonly defer: (act: () => void) => void;
}

/** The member's configuration and callbacks. */
export interface StrategyOptions extends Environment, Faults {
  readonly name: string;
  /** Whether `name` is only the default, so that {@link Strategy.member} may get another before it joins. */
  readonly isUnnamed?: boolean;
  readonly clusterName: string;
  /** Whether the process runs in Kubernetes, so that messages may advise on it. */
  readonly isPod?: boolean;
  /** Whether the member was made by `join()`, so that its peers probably mount no routes either. */
  readonly hasOwnPort?: boolean;
  /** Carries all traffic between members. The strategy closes it. */
  readonly transport: Transport;
  /** The secrets with which the transport authenticates. */
  readonly secret?: string | undefined;
  readonly acceptedSecrets?: readonly string[];
  readonly profile: () => Profile;
  readonly seeds: readonly string[];
  readonly discovery?: Discovery | undefined;
  readonly minClusterSize?: number | undefined;
  readonly partitions?: number | undefined;
  readonly hash?: string | undefined;
  readonly evictAfterMs: number;
  readonly rebalanceDelayMs?: number | undefined;
  readonly drainTimeoutMs: number;
  readonly logger: Logger;
  /** Called with each committed state, in order. */
  readonly changed: (state: State) => void;
  /** Called when the session or the validity of its lease changes. */
  readonly sessionChanged: () => void;
  /** Why this member must not renew its session now. */
  readonly fault?: () => string | undefined;
  /** The damage that this member has found in the files of its replicas, until that is repaired. */
  readonly dataDamage?: () => Damage | undefined;
  /** Resolves once a copy of this member's replicas is set aside. */
  readonly setAsideData?: (why: string) => Promise<void>;
  /** Whether a replica was loaded from the disk, and has not been compared with another yet. */
  readonly hasUncompared?: () => boolean;
  /** Whether user code on this thread has a backlog. */
  readonly isOverloaded?: () => boolean;
  /** Whether a round trip can take five turns of the event loop, as in Deno's server, so that a lease needs more reserve. */
  readonly hasSlowHops?: boolean;
  /** The live members that do not respond to this one. */
  readonly unreachable?: () => readonly MemberId[];
  /** The members whose memory budget is full. */
  readonly fullMembers?: () => readonly MemberId[];
  /** This member's budget, and the sizes of the partitions that it leads. */
  readonly memoryReport?: () => MemoryReport;
  /** Makes a member count as unreachable unless it responds to a large probe. */
  readonly suspect?: (member: MemberId) => void;
  /** Shows a problem in health for a time. It replaces one of the same `key`. */
  readonly raise?: (key: string, text: string, forMs: number) => void;
  /** Handles another member's {@link Strategy.request}. */
  readonly handleRequest: (request: unknown) => Promise<unknown>;
}

/** The controller and the progress of the log. */
export interface ControllerInfo {
  readonly name: string;
  readonly addr: string;
  readonly self: boolean;
  readonly term: number;
  /** Since when this member knows of it, in wall time. */
  readonly sinceMs: number;
  /** This member's role: `leader`, `follower`, … */
  readonly state: string;
  readonly voters: number;
  readonly lastIndex: number;
  readonly lastTerm?: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

/** Whether etcd or PostgreSQL has what a member has. `lost` lasts until the repair is complete. */
export type Durability = "stored" | "lost" | "unknown";

/** One member's part of the control plane. */
export interface Strategy {
  /**
   * Joins or bootstraps a cluster, and resolves with the first session.
   *
   * @throws {ClusterError} When the join is refused.
   */
  start(signal?: AbortSignal): Promise<void>;
  /** The local member id. It changes when the member rejoins after an eviction. */
  readonly member: MemberId;
  /**
   * Commits a command, retrying until its outcome is known.
   *
   * @throws {ClusterError} When `signal` aborts or this member ends.
   */
  propose(command: Command, signal?: AbortSignal): Promise<Outcome>;
  /**
   * Sends a JSON request to a member.
   *
   * @throws {Error} When it does not answer within two leases.
   */
  request(addr: string, request: unknown): Promise<unknown>;
  /** Authenticated streams to other members, by protocol name. */
  readonly protocols: Pick<Protocols, "transport">;
  /** How long a member may lead without a renewal. */
  readonly leaseMs: number;
  readonly timing: Timing;
  /** Bounds the failover of any member, by the longest lease in force. */
  readonly failoverMs: number;
  /** The local session number, or 0 before the first. */
  readonly session: number;
  /** Whether the lease is valid now. */
  readonly holdsLease: boolean;
  /** Whether every commit still waits for the replicas that a version of the state lists as in sync here. */
  holdsReadLease?(version: number, now: Instant): boolean;
  /** Until when {@link holdsReadLease} holds, on the monotonic clock. */
  readLeaseExpiresMs?(version: number): number;
  /** When the lease expires unless renewed, on the monotonic clock. */
  readonly leaseExpiresMs: number;
  /** Whether this member is in contact with a quorum. */
  readonly hasQuorum: boolean;
  /** The clock of its failure detection, which wants to know of late timers. */
  readonly turns?: Omit<TurnClock, "close">;
  /** Whether this member is a voter. */
  readonly hasVote: boolean;
  /** Set where the members vote. */
  readonly votes?: VoteOutlook | undefined;
  /** The controller, as far as this member knows. */
  readonly controller: ControllerInfo | undefined;
  /** What this member waits for; one line each. */
  readonly waiting: readonly string[];
  /** What degrades the cluster although this member serves; one line each. */
  readonly problems?: readonly string[];
  /** Called when a process has dialled with a handshake that is too old to tell its address. */
  dialledByOldPeer?(from: string): void;
  /** Describes a loss of quorum, if its cause is not a missing majority of members. */
  readonly outage?: string | undefined;
  /** Why the cluster refuses this member, with the remedy. */
  readonly refusal?: string | undefined;
  /** Whether commits are blocked although sessions continue; `waiting` says why. */
  readonly stalled?: boolean;
  /**
   * The local log position (compare lexicographically) and known members, also without a quorum.
   */
  readonly remembered?: {
    readonly position: readonly number[];
    readonly members: readonly { readonly name: string; readonly addr: string }[];
  } | undefined;
  /** The addresses at which new members may be starting. */
  readonly candidates?: readonly Candidate[];
  /** The addresses through which this member looks for its cluster, beside its seeds. */
  readonly contacts?: readonly string[];
  /**
   * Reports through the external service that this member cannot reach the controller. On the
   * controller it returns such a report once.
   */
  relayFinding?(): Finding | undefined;
  /** Queries discovery now, to update {@link candidates}. Never rejects. */
  refreshCandidates?(): Promise<void>;
  /** Latencies of calls to etcd or PostgreSQL, by operation. */
  readonly operations?: ReadonlyMap<string, Durations>;
  /** The database that persists partitions, if this member has one. */
  readonly storage?: PartitionStorage | undefined;
  /** Reads whether the external service still has this member's state. Never rejects. */
  checkState?(timeoutMs: number, signal: AbortSignal): Promise<Durability>;
  /** Drops the current session's lease permanently, before its end is announced. */
  forfeit?(): void;
  /** Has the controller end a session that its member has forfeited. */
  peerExited?(member: MemberId, session: number): void;
  /** Re-bootstraps the cluster without the members that are permanently lost. */
  recover(): Promise<void>;
  /** For a failed member: drops the lease, and stops renewing, voting and controlling. {@link close} follows. */
  abandon(): void;
  /** Shuts down after handoff. With `returns`, it stays a member. */
  close(returns: boolean): Promise<void>;
}
