/**
 * A leader's side of the leases on claims: it decides when a task is taken from its worker.
 *
 * Nothing here is replicated. A lease runs from the first check after its last renewal, so a new
 * leader starts each one again, and none ends before the worker's (`claim_leases.ts`).
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { type Claim, tokenOf } from "./records.ts";

/** A longer gap between two checks is a pause of the leader, in which no renewal could arrive. */
const MAX_GAP_MS = 1_000;

/** `silent`: a client, or a member whose session has ended while its process may still exist. */
export type HolderStatus = "live" | "silent" | "exited";

/** Decides when a leader treats a claim as expired. */
export class ClaimExpiry {
  readonly #silentSinceMs = new WeakMap<Claim, number>();
  /** The time for which this member has been able to serve renewals. */
  #servedMs = 0;
  #lastMs = 0;

  /** Call before {@link check}, with the monotonic time. */
  advance(nowMs: number, isServing: boolean): void {
    assert(nowMs >= this.#lastMs, "time does not go back");
    if (isServing) this.#servedMs += Math.min(nowMs - this.#lastMs, MAX_GAP_MS);
    this.#lastMs = nowMs;
  }

  /** Like {@link isAbandoned}, and starts the lease of a silent holder. */
  check(claim: Claim, holder: HolderStatus): boolean {
    if (holder === "silent" && !this.#silentSinceMs.has(claim)) {
      this.#silentSinceMs.set(claim, this.#servedMs);
    }
    return this.isAbandoned(claim, holder);
  }

  /** A claim of protocol level 2 has no lease, and ends with its session. */
  isAbandoned(claim: Claim, holder: HolderStatus): boolean {
    if (holder !== "silent") return holder === "exited";
    const silentMs = this.#servedMs - (this.#silentSinceMs.get(claim) ?? this.#servedMs);
    const { 3: leaseMs } = claim;
    return silentMs >= (leaseMs ?? 0);
  }

  /** @param claim The task's current claim. @returns Whether the attempt with this token holds it. */
  renew(claim: Claim, token: number, holder: HolderStatus): boolean {
    if (tokenOf(claim) !== token || holder === "exited") return false;
    this.#silentSinceMs.delete(claim);
    return true;
  }
}
