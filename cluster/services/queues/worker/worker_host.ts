/**
 * The interface between a worker and its process, which is a member or a client.
 *
 * @module
 */
import { memberWithSession, type State } from "../../../coordination/core/state.ts";
import type { MemberContext } from "../../../coordination/member_context.ts";
import type { SessionCover, Survival } from "../core/claim_leases.ts";
import type { Command, Renewal } from "../core/commands.ts";
import type { Isolation } from "../core/isolation.ts";
import { type Ready, WATCH, type Watch } from "../caller/method.ts";

/** A request of a worker to a partition's leader. Only `claim` is not idempotent. */
export type WorkerCommand =
  | Extract<Command, { readonly type: "claim" | "report" | "cancel" }>
  | Renewal;

/** The identity of one claim request. */
export interface Claimant {
  readonly session: number;
  readonly id: number;
  readonly survives: Survival;
  /** A member's address. */
  readonly addr?: string | undefined;
}

/** The services that a worker needs from its member or client. */
export interface WorkerHost extends
  Pick<
    MemberContext,
    "clock" | "wallMs" | "defer" | "logger" | "application" | "pacer" | "fail"
  > {
  /** Aborts when nothing more can be sent. */
  readonly stopped: AbortSignal;
  /** Shared by all workers of the member or client. */
  readonly isolation: Isolation;
  readonly canClaim: boolean;
  /** `Infinity` for a client. */
  readonly sessionLeaseMs: number;
  /** For how long a claim request that was given up may still reach a leader. */
  readonly lateClaimMs: number;
  /** The sessions of the members that lead partitions. A change makes a new array. */
  readonly leaders: readonly number[];
  nextClaim(): Claimant;
  /** Whether leaders accept reports in a claim, and the claim would leave at once. */
  canReportInClaim(queue: string): boolean;
  coverOf(session: number): SessionCover;
  /** See `WatchBatches.watch`. */
  watch(request: Watch, signal: AbortSignal): Promise<Ready | null>;
  /** Rejects as a call to a store does. */
  send(partition: number, command: WorkerCommand): Promise<string | null>;
}

/** See {@link WorkerHost.leaders}. */
export function leadersOf({ partitions }: State): readonly number[] {
  return [...new Set(partitions.flatMap(({ leader }) => leader?.session ?? []))];
}

/** Sends a watch to the member whose session it names. */
export async function sendWatch(
  { state, rpc }: MemberContext,
  request: Watch,
): Promise<Ready | null> {
  const leader = memberWithSession(state, request.session);
  return leader ? await rpc.request(leader.addr, WATCH, request).catch(() => null) : null;
}
