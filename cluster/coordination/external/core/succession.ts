/**
 * Decides when a member acquires the controller key. That is always safe, since a new controller
 * waits a full lease before it expires a session: these rules only choose a good time and member.
 *
 * @module
 */
import { type Timing, timingOf } from "../../core/timing.ts";

/** A member's observation at one tick. */
export interface Observation {
  /** Whether the service answers. */
  readonly available: boolean;
  /**
   * Whether a response from the service is overdue. Timers pause but do not reset, or a slow service would
   * prevent every election.
   */
  readonly slow: boolean;
  /** The id of the key's current acquisition, if it is held. */
  readonly holder: string | undefined;
  /** Changes with each write of the key. */
  readonly beat: number;
  /** Whether the holder must be replaced despite its heartbeats, as when the service has lost data. */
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
  readonly #timing: Timing;
  #last: Observation | undefined;
  #holderSinceMs = 0;
  #beatMs = 0;
  #lastTickMs = 0;
  #notBeforeMs = -Infinity;
  #polledMs = -Infinity;
  #wasAway = false;

  constructor(leaseMs: number) {
    this.#timing = timingOf(leaseMs);
  }

  /** Lets others try first. */
  holdBack(untilMs: number): void {
    this.#notBeforeMs = untilMs;
  }

  tick(observation: Observation, nowMs: number): Step {
    const { available, slow, holder, beat, lost, role, others, reachedMs } = observation;
    const last = this.#last;
    this.#last = observation;
    this.#wasAway ||= !available;
    // Time in which the service did not respond does not count against the holder.
    if (slow) {
      this.#beatMs += nowMs - this.#lastTickMs;
      this.#holderSinceMs += nowMs - this.#lastTickMs;
    }
    this.#lastTickMs = nowMs;
    if (!last?.available || holder !== last.holder || lost !== last.lost) {
      this.#holderSinceMs = this.#beatMs = nowMs;
    } else if (beat !== last.beat) this.#beatMs = nowMs;
    if (!available || slow || nowMs < this.#notBeforeMs) return "wait";
    const { attemptMs, takeoverMs, beatMs } = this.#timing;
    // A new member yields: its secret may be wrong, or the service may have lost the existing members.
    const yieldsMs = role === "new"
      ? (others || this.#wasAway ? attemptMs : 0)
      : (role === "leaving" && others ? takeoverMs : 0);
    const silentMs = nowMs - (lost ? this.#holderSinceMs : this.#beatMs);
    if (silentMs >= yieldsMs + (holder === undefined ? 0 : attemptMs)) return "take";
    const unreachedMs = nowMs - Math.max(this.#holderSinceMs, reachedMs);
    if (holder === undefined || role === "new" || unreachedMs < attemptMs) return "wait";
    if (nowMs - this.#polledMs < beatMs) return "wait";
    this.#polledMs = nowMs;
    return "poll";
  }
}
