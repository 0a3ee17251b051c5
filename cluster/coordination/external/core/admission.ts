/**
 * Decides what a process that is not a member may do, from its reads of the controller key.
 *
 * A copy of the database names the original's controller, with the same ids. Only a heartbeat that
 * was written after the process first read the key proves that the controller uses the same database.
 *
 * @module
 */

/** The verifier of a controller that has no secret. */
export const NO_SECRET = "none";

/** The fields of the controller key that decide admission. */
export interface Heartbeat {
  /** Random id of this acquisition. */
  readonly id: string;
  /** Counts the writes of a term. */
  readonly beat: number;
  /** The verifier of the holder's primary secret. A key that a release before 0.4.0 wrote has none. */
  readonly verifier?: string;
  /** The cluster refuses other secrets even while it is stopped. */
  readonly pinned?: true;
}

/** Why a process with another secret is refused. */
export type SecretRefusal = "running" | "pinned";

/** Follows the controller key for one process. */
export class Admission {
  #last: Heartbeat | undefined;
  #hasRead = false;
  #hasChanged = false;
  #isProven = false;
  #sinceMs = Infinity;
  #quietMs = 0;

  /** Whether the key's current holder writes to the service that this process reads. */
  get isProven(): boolean {
    return this.#isProven;
  }

  /** Records a read of the key. */
  observe(heartbeat: Heartbeat | undefined, nowMs: number): void {
    const last = this.#last;
    const isSameTerm = heartbeat?.id === last?.id;
    const advance = (heartbeat?.beat ?? 0) - (last?.beat ?? 0);
    this.#isProven = isSameTerm && (this.#isProven || advance > 0);
    this.#hasChanged ||= this.#hasRead && (!isSameTerm || advance !== 0);
    this.#hasRead = true;
    this.#last = heartbeat;
    this.#sinceMs = Math.min(this.#sinceMs, nowMs);
    this.#quietMs = nowMs - this.#sinceMs;
  }

  /** Records a failed read. During an outage, a live controller writes no heartbeats either. */
  interrupt(): void {
    this.#sinceMs = Infinity;
    this.#quietMs = 0;
  }

  /**
   * The verdict on a process whose secrets do not match the verifier. A stopped cluster admits it unless
   * its secret is pinned.
   *
   * @param sessionMs The longest lease of a member with a session, or 0. It may exceed the local lease.
   */
  withOtherSecret(sessionMs: number): SecretRefusal | "wait" | "admitted" {
    if (this.#hasChanged) return "running";
    if (this.#last?.pinned && this.#last.verifier !== NO_SECRET) return "pinned";
    return this.#quietMs < sessionMs ? "wait" : "admitted";
  }
}
