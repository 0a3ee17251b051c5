/**
 * Limits what a queue stores as its member's memory fills up. Workers must keep running, since only
 * tasks that succeed free memory. But each task that fails adds a state, so errors are first
 * shortened, and claims are then paced. A share is a fraction of the member's memory budget.
 *
 * @module
 */
import { utf8Length } from "../../../../kit/pure/utf8_length.ts";
import { PORTIONS, THRESHOLDS } from "../../../store/core/memory/thresholds.ts";

/**
 * A shortened error has at most this many bytes as JSON. The failed state then takes about as much
 * memory as the claim that it replaces.
 */
const FULL_ERROR_BYTES = 40;
const CUT = "…";

const FIRST_PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 3_600_000;
const MAX_CREDIT = 1_024;

/**
 * Whether a failure is stored whole. A tiny queue has not filled the member, so it keeps whole
 * failures for longer.
 *
 * @param queueShare The part of `share` that the queue itself uses.
 */
export function keepsFailure(share: number, queueShare: number): boolean {
  return share < (queueShare < PORTIONS.tinyQueue ? THRESHOLDS.paceAllQueues : THRESHOLDS.full);
}

/**
 * Shortens the text of a failure that is not stored whole. The result always ends with an ellipsis,
 * since at least the details are missing.
 */
export function shortenedError(error: string, share: number): string {
  let kept = "";
  for (const character of share < THRESHOLDS.noErrorText ? error : "") {
    if (utf8Length(JSON.stringify(kept + character + CUT)) > FULL_ERROR_BYTES + 2) break;
    kept += character;
  }
  return kept + CUT;
}

/**
 * The pace of one queue in one partition, which keeps failing tasks from using up a member's last
 * memory.
 *
 * Each claimed task costs one credit and each success earns two, since a success frees more than a
 * failure adds. A healthy queue therefore doubles its claims with each round. Without credit,
 * single tasks are tried at doubling intervals. The pace is not stored, so a new leader begins with
 * one task.
 */
export class Pace {
  /** No task is claimed before this wall time. */
  heldUntilMs: number = 0;
  #credit = 0;
  #pauseMs = FIRST_PAUSE_MS;

  /** Pays for one claimed task, and starts a pause if no credit is left. */
  spend(wallMs: number): void {
    if (--this.#credit > 0) return;
    this.#credit = 0;
    this.heldUntilMs = wallMs + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_PAUSE_MS);
  }

  /** Credits one task that has succeeded, and ends any pause. */
  earn(): void {
    this.#credit = Math.min(this.#credit + 2, MAX_CREDIT);
    this.#pauseMs = FIRST_PAUSE_MS;
    this.heldUntilMs = 0;
  }
}
