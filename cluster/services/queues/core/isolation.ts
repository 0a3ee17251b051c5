/**
 * A process's side of finding the task that crashes it. Its workers take turns to run one suspect,
 * and for a suspect's last attempt they all stop claiming, so that a crash has only one cause.
 *
 * Every wait is bounded, since a handler may never end, or may itself wait for another task.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import type { ClaimScope } from "./commands.ts";

/** Claims are held for this long, or `stalledAfterMs`, before a last attempt and again during it. */
const MIN_HOLD_MS = 30_000;
/** A suspect keeps the next one waiting for at most this many holds. */
const PERMIT_HOLDS = 20;
/** While it drains, a worker checks this often that no other process has taken the suspect. */
const POLL_MS = 500;
/** Long enough for every held worker to notice that it may claim. */
const MIN_REST_MS = 250;

/** A worker of the process. */
export interface IsolatedWorker {
  /** Whether it has running tasks, or claims or reports in flight. */
  readonly isBusy: boolean;
}

/** The right to claim and run one suspect. */
export interface Permit {
  readonly worker: IsolatedWorker;
  readonly holdMs: number;
  scope: Exclude<ClaimScope, "ordinary">;
  expiresMs: number;
  /** Set while the permit waits for the process to drain. */
  pollMs?: number | undefined;
  hold?: { readonly sinceMs: number; untilMs: number; hasDelayed: boolean } | undefined;
}

/**
 * Decides which worker of a process may run a task that is suspected of crashing it. Times are
 * monotonic.
 */
export class Isolation {
  readonly workers: Set<IsolatedWorker> = new Set();
  #permit: Permit | undefined;
  #restUntilMs = -Infinity;

  /** Whether a worker that knows of ordinary tasks must wait with its claim. */
  holdsClaim(nowMs: number): boolean {
    const hold = this.#permit?.hold;
    if (hold === undefined || nowMs >= hold.untilMs) return false;
    return hold.hasDelayed = true;
  }

  /** The worker must claim with a returned permit, and then call {@link started}, {@link drain} or {@link end}. */
  request(worker: IsolatedWorker, stalledAfterMs: number, nowMs: number): Permit | undefined {
    const permit = this.#permit;
    if (permit === undefined || nowMs >= permit.expiresMs) {
      if (nowMs < this.#restUntilMs) return undefined;
      const holdMs = Math.max(MIN_HOLD_MS, stalledAfterMs);
      const expiresMs = nowMs + PERMIT_HOLDS * holdMs;
      return this.#permit = { worker, holdMs, scope: "suspect", expiresMs };
    }
    if (permit.worker !== worker || permit.pollMs === undefined) return undefined;
    if (
      nowMs >= permit.hold!.untilMs - POLL_MS || !this.workers.values().some((one) => one.isBusy)
    ) {
      permit.scope = "alone";
      permit.hold!.untilMs = nowMs + permit.holdMs;
    } else if (nowMs < permit.pollMs) return undefined;
    permit.pollMs = undefined;
    return permit;
  }

  /** The leader has a suspect that it grants only to an idle process. */
  drain(permit: Permit, nowMs: number): void {
    assert(permit.pollMs === undefined, "a drain follows a claim");
    permit.hold ??= { sinceMs: nowMs, untilMs: nowMs + permit.holdMs, hasDelayed: false };
    permit.pollMs = nowMs + POLL_MS;
  }

  started(permit: Permit): void {
    if (permit.scope !== "alone") permit.hold = undefined;
  }

  /** Ordinary tasks that had to wait now get as much time, so that suspects cannot starve them. */
  end(permit: Permit, nowMs: number): void {
    if (permit !== this.#permit) return;
    this.#permit = undefined;
    if (!permit.hold?.hasDelayed) return;
    const heldMs = Math.min(nowMs, permit.hold.untilMs) - permit.hold.sinceMs;
    this.#restUntilMs = nowMs + Math.max(MIN_REST_MS, heldMs);
  }

  /** Ends the drain of a worker that claims no more. */
  withdraw(worker: IsolatedWorker): void {
    if (this.#permit?.worker === worker && this.#permit.pollMs !== undefined) {
      this.#permit = undefined;
    }
  }
}
