import type { Timing } from "../../coordination/core/timing.ts";

/**
 * The latest time in which this member had no quorum. No controller sees a member go down then, so
 * the next one dates the last contact to the start of its own term, or not at all.
 */
export class LastOutage {
  #startMs = Infinity;
  /** Sessions that the outage has ended were last seen before this. */
  #endMs = -Infinity;

  /** @param nowMs Wall time. */
  observe(hasQuorum: boolean, nowMs: number, { quorumMs }: Pick<Timing, "quorumMs">): void {
    if (hasQuorum === (this.#endMs !== Infinity)) return;
    // The loss of a quorum shows only after `quorumMs` without contact.
    if (!hasQuorum) this.#startMs = nowMs - quorumMs;
    this.#endMs = hasQuorum ? nowMs + quorumMs : Infinity;
  }

  /** How long a member that has just returned was offline, given the controller's figure; 0 if that is unknown. */
  offlineMs(recordedMs: number | undefined, nowMs: number): number {
    const lastSeenMs = nowMs - (recordedMs ?? 0);
    const isInOutage = this.#startMs < lastSeenMs && lastSeenMs <= this.#endMs;
    return isInOutage ? Math.round(nowMs - this.#startMs) : recordedMs ?? 0;
  }
}
