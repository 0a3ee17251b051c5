/**
 * What a queue may store as its member fills up. Workers must go on, since only they free memory, but
 * each task that fails keeps a state. Shares are of the member's memory budget.
 *
 * @module
 */
import { utf8Length } from "../../../../kit/pure/utf8_length.ts";
import { PORTIONS, THRESHOLDS } from "../../../store/core/thresholds.ts";

/** As JSON. Such a failure takes about the room of the claim that it replaces. */
const FULL_ERROR_BYTES = 40;
const CUT = "…";

const FIRST_PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 3_600_000;
const MAX_CREDIT = 1_024;

/** Whether a failure is stored whole. @param queueShare The queue's part of `share`. */
export function keepsFailure(share: number, queueShare: number): boolean {
  return share < (queueShare < PORTIONS.tinyQueue ? THRESHOLDS.paceAllQueues : THRESHOLDS.full);
}

/** The text of an error that is not stored whole. It ends with a mark, as at least the details are missing. */
export function shortenedError(error: string, share: number): string {
  let kept = "";
  for (const character of share < THRESHOLDS.noErrorText ? error : "") {
    if (utf8Length(JSON.stringify(kept + character + CUT)) > FULL_ERROR_BYTES + 2) break;
    kept += character;
  }
  return kept + CUT;
}

/**
 * Limits the claims of a queue in one partition to what its successes pay for. Each frees more than a
 * failure takes, so a healthy queue doubles its pace with each round. Without successes, single tasks
 * probe at doubling intervals. It is not stored: a new leader begins with one probe.
 */
export class Pace {
  /** No task is claimed before this wall time. */
  heldUntilMs: number = 0;
  #credit = 0;
  #pauseMs = FIRST_PAUSE_MS;

  /** Call for each claimed task. */
  spend(wallMs: number): void {
    if (--this.#credit > 0) return;
    this.#credit = 0;
    this.heldUntilMs = wallMs + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_PAUSE_MS);
  }

  /** Call for each task that has succeeded. */
  earn(): void {
    this.#credit = Math.min(this.#credit + 2, MAX_CREDIT);
    this.#pauseMs = FIRST_PAUSE_MS;
    this.heldUntilMs = 0;
  }
}
