/**
 * The leader's side of the leases on claims. It decides when a claim is abandoned, so that its task
 * may go to another worker.
 *
 * Nothing here is replicated. A lease runs from the leader's first check after its last renewal,
 * and a new leader starts every lease again. A lease therefore never ends here before it has ended
 * for its worker (`claim_leases.ts`), although no clocks are compared.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { type Claim, tokenOf } from "./records.ts";

/**
 * A longer gap between two checks means that the leader was paused. No renewal could arrive in that
 * time, so the excess does not count against a lease.
 */
const MAX_GAP_MS = 1_000;

/**
 * What a leader knows of the process that holds a claim. It is `live` while its session lasts, and
 * `exited` once the process is known to have ended. A client is always `silent`, and so is a member
 * whose session has ended while its process may still run. Only silent holders need a lease.
 */
export type HolderStatus = "live" | "silent" | "exited";

/** Measures the silence of each claim's holder, and decides when the claim is abandoned. */
export class ClaimExpiry {
  /** The value of `#servedMs` at which each claim's lease began. A renewal deletes it. */
  readonly #silentSinceMs = new WeakMap<Claim, number>();
  /** The clock of the leases. It runs only while this member is able to serve renewals. */
  #servedMs = 0;
  #lastMs = 0;

  /** Advances the clock of the leases to a monotonic time. Call it before {@link check}. */
  advance(nowMs: number, isServing: boolean): void {
    assert(nowMs >= this.#lastMs, "time does not go back");
    if (isServing) this.#servedMs += Math.min(nowMs - this.#lastMs, MAX_GAP_MS);
    this.#lastMs = nowMs;
  }

  /** Starts a claim's lease the first time that its holder is found silent, and returns {@link isAbandoned}. */
  check(claim: Claim, holder: HolderStatus): boolean {
    if (holder === "silent" && !this.#silentSinceMs.has(claim)) {
      this.#silentSinceMs.set(claim, this.#servedMs);
    }
    return this.isAbandoned(claim, holder);
  }

  /**
   * Whether the holder has exited, or has been silent for the claim's whole lease. A claim
   * that was stored at protocol level 2 has no lease, so it is abandoned as soon as its session ends.
   */
  isAbandoned(claim: Claim, holder: HolderStatus): boolean {
    if (holder !== "silent") return holder === "exited";
    const silentMs = this.#servedMs - (this.#silentSinceMs.get(claim) ?? this.#servedMs);
    const { 3: leaseMs } = claim;
    return silentMs >= (leaseMs ?? 0);
  }

  /**
   * Starts a claim's lease again, if the attempt with this token still holds the claim.
   *
   * @param claim The task's current claim.
   * @returns Whether the claim was renewed.
   */
  renew(claim: Claim, token: number, holder: HolderStatus): boolean {
    if (tokenOf(claim) !== token || holder === "exited") return false;
    this.#silentSinceMs.delete(claim);
    return true;
  }
}
