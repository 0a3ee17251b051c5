/**
 * Decides when a member acquires the controller key. That is always safe, since a new controller
 * waits a full lease before it expires a session: these rules only choose a good time and member.
 *
 * @module
 */

/** A member's observation at one tick. */
export interface Sight {
  /** Whether etcd answers. */
  readonly answers: boolean;
  /**
   * Whether a response from etcd is overdue. Timers pause but do not reset, or a slow etcd would
   * prevent every election.
   */
  readonly slow: boolean;
  /** The id of the key's current acquisition, if it is held. */
  readonly holder: string | undefined;
  /** Changes with each write of the key. */
  readonly beat: number;
  /** Whether etcd lacks something that this member knows. */
  readonly lost: boolean;
  /** `new`: it knows no cluster, or is not in it. */
  readonly role: "member" | "leaving" | "new";
  /** Whether the document lists other members with sessions. */
  readonly others: boolean;
  /** When the holder last answered this member. */
  readonly reachedMs: number;
}

/**
 * `poll`: the holder sends heartbeats but does not respond. Acquire the key if most members cannot
 * reach it either.
 */
export type Step = "wait" | "take" | "poll";

/** Follows the key for one member. */
export class Succession {
  readonly #leaseMs: number;
  #last: Sight | undefined;
  #holderSinceMs = 0;
  #beatMs = 0;
  #lookedMs = 0;
  #notBeforeMs = -Infinity;
  #polledMs = -Infinity;
  #wasAway = false;

  constructor(leaseMs: number) {
    this.#leaseMs = leaseMs;
  }

  /** Lets others try first. */
  holdBack(untilMs: number): void {
    this.#notBeforeMs = untilMs;
  }

  look(sight: Sight, nowMs: number): Step {
    const { answers, slow, holder, beat, lost, role, others, reachedMs } = sight;
    const last = this.#last;
    this.#last = sight;
    this.#wasAway ||= !answers;
    // Time in which etcd did not respond does not count against the holder.
    if (slow) {
      this.#beatMs += nowMs - this.#lookedMs;
      this.#holderSinceMs += nowMs - this.#lookedMs;
    }
    this.#lookedMs = nowMs;
    if (!last?.answers || holder !== last.holder || lost !== last.lost) {
      this.#holderSinceMs = this.#beatMs = nowMs;
    } else if (beat !== last.beat) this.#beatMs = nowMs;
    if (!answers || slow || nowMs < this.#notBeforeMs) return "wait";
    const halfMs = this.#leaseMs / 2;
    // A new member yields: its secret may be wrong, or etcd may have lost the existing members.
    const yieldsMs = role === "new"
      ? (others || this.#wasAway ? halfMs : 0)
      : (role === "leaving" && others ? this.#leaseMs / 20 : 0);
    const silentMs = nowMs - (lost ? this.#holderSinceMs : this.#beatMs);
    if (silentMs >= yieldsMs + (holder === undefined ? 0 : halfMs)) return "take";
    const unreachedMs = nowMs - Math.max(this.#holderSinceMs, reachedMs);
    if (holder === undefined || role === "new" || unreachedMs < halfMs) return "wait";
    if (nowMs - this.#polledMs < this.#leaseMs / 8) return "wait";
    this.#polledMs = nowMs;
    return "poll";
  }
}
