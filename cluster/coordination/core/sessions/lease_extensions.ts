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
import { assert } from "../../../../kit/pure/assert.ts";
import type { Command } from "../commands.ts";
import type { MemberRecord, State } from "../state.ts";
import { intervalOf } from "../timing.ts";

/** The bound of a failover under the leases in force. Times are monotonic. */
export class FailoverBound {
  /** By the length of a lease. It outlasts its session, since calls still wait for that failover. */
  readonly #untilMs = new Map<number, number>();

  /** Call it several times per lease. `ownMs` is this member's lease. */
  update({ members }: State, ownMs: number, nowMs: number): number {
    const leases = members.map(({ session, leaseMs = ownMs }) => session ? leaseMs : ownMs);
    for (const ms of new Set(leases)) this.#untilMs.set(ms, nowMs + intervalOf(ms, "failoverMs"));
    for (const [ms, untilMs] of this.#untilMs) if (nowMs > untilMs) this.#untilMs.delete(ms);
    return intervalOf(Math.max(ownMs, ...this.#untilMs.keys()), "failoverMs");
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
    extension.nextCommandMs = nowMs + intervalOf(configuredMs, "attemptMs");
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
