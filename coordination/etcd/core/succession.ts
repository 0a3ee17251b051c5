/**
 * When a member takes the controller's key. Taking it is always safe, as a new controller waits a whole lease before it ends a session: these
 * rules only choose a good moment, and a good member.
 *
 * @module
 */

/** What a member sees at one look. */
export interface Sight {
  /** Whether etcd answers. */
  readonly answers: boolean;
  /** Whether an answer of etcd is overdue. That time is left out, and what was counted stays: else a slow etcd never gets a new controller. */
  readonly slow: boolean;
  /** Who holds the key, in which term; `undefined`: nobody. */
  readonly holder: string | undefined;
  /** Another one with each write of the key. */
  readonly beat: number;
  /** Whether etcd lacks something that this member knows. */
  readonly lost: boolean;
  /** `new`: it knows no cluster, or is not in it. */
  readonly role: "member" | "leaving" | "new";
  /** Whether the document names others that may live. */
  readonly others: boolean;
  /** When the holder last answered this member. */
  readonly reachedMs: number;
}

/** `poll`: the holder beats but does not answer. Take the key if most others do not reach it either. */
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
    // Time in which etcd did not answer is nobody's silence.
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
    // A newcomer may have a wrong secret, or stand before an etcd that has forgotten the members.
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
