/**
 * Longer leases for members whose event loops are slow. A renewal takes up to four hops and an election ten
 * more, which such a member cannot fit into its configured lease.
 *
 * The length is in the member's record, by which every controller expires its session. So a longer
 * lease is granted only once that is committed, and the record is shortened only when no longer lease
 * can be valid. The log keeps the order of one controller's commands.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";
import type { Command } from "../commands.ts";
import type { MemberRecord, State } from "../state.ts";

const MIN_EXTENSION_FACTOR = 3;
/** A lease must outlast its own renewal, an election and the next renewal. */
const HOPS_PER_LEASE = 24;
/** The mean duration follows about this many renewals. */
const RENEWAL_SAMPLES = 8;
const MAX_LEASE_MS = 60_000;
/** In configured leases: a turn of the first length is slow, and an extension outlasts the last sign by the second. */
const SLOW_TURN = 1 / 25, HOLD = 4;

/** The least lease for slow hops: it lets turns of 300 ms begin, and last until an extension arrives. */
const SLOW_HOPS_LEASE_MS = 3_500;
/** Keeps a failover within two configured leases. */
const MAX_RESERVE_FACTOR = 1.4;

/** The length of a member's leases while it has no extension. */
export function usualLeaseMs(leaseMs: number, hasSlowHops: boolean): number {
  if (!hasSlowHops || leaseMs >= SLOW_HOPS_LEASE_MS) return leaseMs;
  return Math.min(SLOW_HOPS_LEASE_MS, Math.floor(MAX_RESERVE_FACTOR * leaseMs));
}

/** A member's side: it decides when to ask for an extension. Times are monotonic. */
export class ExtensionDemand {
  readonly #leaseMs: number;
  readonly #minFactor: number;
  #slowTurnMs = -Infinity;
  #untilMs = -Infinity;
  #meanHopMs = 0;

  /** @param hasSlowHops Whether an election's hops may take more turns than recent renewals show. */
  constructor(leaseMs: number, hasSlowHops: boolean = false) {
    this.#leaseMs = leaseMs;
    this.#minFactor = MIN_EXTENSION_FACTOR + (hasSlowHops ? 1 : 0);
  }

  /** Records a turn of the event loop. A single pause is no reason. @returns Whether the turn was slow. */
  turn(blockedMs: number, nowMs: number): boolean {
    if (blockedMs < SLOW_TURN * this.#leaseMs) return false;
    if (this.hadSlowTurn(nowMs - blockedMs)) this.overloaded(nowMs);
    this.#slowTurnMs = nowMs;
    return true;
  }

  /** Whether a turn was slow within the last interval between renewals. */
  hadSlowTurn(nowMs: number): boolean {
    return nowMs - this.#slowTurnMs < this.#leaseMs / 4;
  }

  overloaded(nowMs: number): void {
    this.#untilMs = nowMs + HOLD * this.#leaseMs;
  }

  wantsExtension(nowMs: number): boolean {
    return nowMs < this.#untilMs;
  }

  /** Records the time that a granted renewal took. A pause counts for no more than a lease. */
  renewed(durationMs: number, hops: number): void {
    const hopMs = Math.min(durationMs, this.#leaseMs) / hops;
    this.#meanHopMs += (hopMs - this.#meanHopMs) / RENEWAL_SAMPLES;
  }

  /** The lease that a slow member asks for. It is a multiple of the configured one, since each new length costs a commit. */
  get extendedMs(): number {
    const needed = Math.ceil(HOPS_PER_LEASE * this.#meanHopMs / this.#leaseMs);
    const lengthMs = Math.max(this.#minFactor, needed) * this.#leaseMs;
    return Math.max(this.#leaseMs, Math.min(MAX_LEASE_MS, lengthMs));
  }
}

/** The lease that a renewal asks for, beside the member's configured one. */
export interface LeaseRequest {
  readonly configuredMs: number;
  readonly wantedMs: number;
}

interface Extension {
  /** No longer lease than the configured one is valid after this. */
  validUntilMs: number;
  /** Whether a command that shortens the record may still commit. */
  isShortening: boolean;
  /** The length in the latest command, which a command that lengthens the record must not undercut. */
  proposedMs: number;
  nextCommandMs: number;
}

/** A controller's side, for one term. Times are monotonic. */
export class LeaseExtensions {
  readonly #startMs: number;
  readonly #sessions = new Map<number, Extension>();

  constructor(nowMs: number) {
    this.#startMs = nowMs;
  }

  /** The command that gives a live member's record the length that it asks for, if one is due. */
  adjust(record: MemberRecord, request: LeaseRequest, nowMs: number): Command | undefined {
    const { configuredMs, wantedMs } = request;
    const { name, leaseMs: recordedMs = configuredMs } = record;
    if (wantedMs === configuredMs && recordedMs <= configuredMs) return undefined;
    const extension = this.#of(record, request);
    const isUnused = wantedMs === configuredMs && nowMs >= extension.validUntilMs;
    extension.isShortening ||= isUnused;
    if (!extension.isShortening && wantedMs <= recordedMs) return undefined;
    if (nowMs < extension.nextCommandMs) return undefined;
    extension.nextCommandMs = nowMs + configuredMs / 2;
    const leaseMs = extension.isShortening
      ? configuredMs
      : Math.max(wantedMs, extension.proposedMs);
    extension.proposedMs = leaseMs;
    assert(leaseMs >= recordedMs || nowMs >= extension.validUntilMs, "a record covers its leases");
    return { type: "update", name, profile: { leaseMs } };
  }

  /** The length of the lease that a confirmed renewal gets, if that is longer than the configured one. */
  grant(record: MemberRecord, request: LeaseRequest, nowMs: number): number | undefined {
    const grantedMs = Math.min(request.wantedMs, record.leaseMs ?? 0);
    if (grantedMs <= request.configuredMs) return undefined;
    const extension = this.#of(record, request);
    if (extension.isShortening) return undefined;
    extension.validUntilMs = Math.max(extension.validUntilMs, nowMs + grantedMs);
    return grantedMs;
  }

  /** Forgets the sessions that have ended. */
  prune({ members }: State): void {
    for (const number of this.#sessions.keys()) {
      if (!members.some(({ session }) => session?.number === number)) this.#sessions.delete(number);
    }
  }

  #of({ session, leaseMs = 0 }: MemberRecord, { configuredMs }: LeaseRequest): Extension {
    let extension = this.#sessions.get(session!.number);
    if (extension === undefined) {
      // An earlier controller may have granted the recorded length just before this term.
      const validUntilMs = this.#startMs + leaseMs;
      extension = { validUntilMs, isShortening: false, proposedMs: 0, nextCommandMs: -Infinity };
      this.#sessions.set(session!.number, extension);
    }
    if (leaseMs <= configuredMs) extension.isShortening = false;
    return extension;
  }
}
