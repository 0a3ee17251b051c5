/**
 * What decides in a cluster, behind one interface.
 *
 * @module
 */
import type { Clock } from "../kit/clock.ts";
import type { Logger } from "../kit/logger.ts";
import type { Durations } from "../kit/pure/durations.ts";
import type { Prng } from "../kit/pure/prng.ts";
import type { Protocols } from "../transport/protocols/protocols.ts";
import type { Transport } from "../transport/transport.ts";
import type { Discovery } from "../discovery/discovery.ts";
import type { Command, Outcome } from "./core/commands.ts";
import type { MemberId, Profile, State } from "./core/state.ts";

/** Time, chance and a network: real ones, or a simulator's. */
export interface Environment {
  readonly clock: Clock;
  /** Milliseconds since 1970, as the machine has them. */
  readonly wallMs: () => number;
  readonly random: Prng;
  /** Calls back in a later turn of the event loop. */
  readonly defer: (act: () => void) => void;
}

/** What a strategy is told of its member. */
export interface StrategyOptions extends Environment {
  readonly name: string;
  readonly clusterName: string;
  /** Carries all that members say to each other. Closed by the strategy. */
  readonly transport: Transport;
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
  /** Told of each committed state, in order. */
  readonly changed: (state: State) => void;
  /** The own session, or the belief in it, is another one. */
  readonly sessionChanged: () => void;
  /** Answers what another member asked by {@link Strategy.request}. */
  readonly handleRequest: (question: unknown) => Promise<unknown>;
}

/** Who decides, and how far everything is. */
export interface ControllerInfo {
  readonly name: string;
  readonly addr: string;
  readonly self: boolean;
  readonly term: number;
  /** Since when this member knows of it, in wall time. */
  readonly sinceMs: number;
  /** What this member is: `leader`, `follower`, … */
  readonly state: string;
  readonly voters: number;
  readonly lastIndex: number;
  readonly lastTerm?: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
}

/** Decides, together with the other members' strategies. */
export interface Strategy {
  /** Finds the others. Resolves once this member has a session. @throws {ClusterError} When the others refuse. */
  start(signal?: AbortSignal): Promise<void>;
  /** The own life; it changes when this member was taken out and begins anew. */
  readonly member: MemberId;
  /** Has a command committed, and tries until somebody says what became of it. @throws {ClusterError} When `signal` aborts or this member ends. */
  propose(command: Command, signal?: AbortSignal): Promise<Outcome>;
  /** Asks a member, as plain data. @throws {Error} When it does not answer within two leases. */
  request(addr: string, question: unknown): Promise<unknown>;
  /** Streams to other members by the name of a protocol; both ends have proved the secret. */
  readonly protocols: Pick<Protocols, "transport">;
  /** For how long a member may lead without a word, at most. */
  readonly leaseMs: number;
  /** The own session; 0: none yet. */
  readonly session: number;
  /** Whether it lives for certain. */
  readonly holdsLease: boolean;
  /** Until when, on the monotonic clock, the belief in the own session lasts if nothing renews it. */
  readonly leaseExpiresMs: number;
  /** Whether a majority is heard. */
  readonly hasQuorum: boolean;
  /** Whether the others would miss its vote. */
  readonly hasVote: boolean;
  /** Who decides, as far as this member knows. */
  readonly controller: ControllerInfo | undefined;
  /** What this member waits for; one line each. */
  readonly waiting: readonly string[];
  /** What is wrong while it does not work, if that is something else than a missing majority. */
  readonly outage?: string;
  /** Whether nothing can be changed, though sessions go on; `waiting` says why. */
  readonly stalled?: boolean;
  /** How new the own state is (compare in order), and whom this member knows of, also while it has no majority. */
  readonly remembered?: {
    readonly position: readonly number[];
    readonly members: readonly { readonly name: string; readonly addr: string }[];
  } | undefined;
  /** How long calls to etcd took, by their kind. */
  readonly operations?: ReadonlyMap<string, Durations>;
  /** Founds a cluster without those that are gone for good. */
  recover(): Promise<void>;
  /** Ends. Everything of this member was handed on, as far as there was time. `returns`: it keeps its place. */
  close(returns: boolean): Promise<void>;
}
