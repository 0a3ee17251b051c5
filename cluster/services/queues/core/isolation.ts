/**
 * The workers' side of finding the task that crashes their process. A process runs one suspect at a
 * time, under a permit. Before a suspect's last attempt the process also drains: all its workers
 * stop claiming until their tasks have ended. A crash during that attempt then has only one
 * possible cause, so an innocent task does not fail for it.
 *
 * Every wait is bounded, since a handler may never end, or may itself wait for another task.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import type { ClaimScope } from "./commands.ts";

/**
 * A hold stops a process's ordinary claims for at most this long, or for `stalledAfterMs` if that
 * is longer. The limit applies once to the drain, and once more to the last attempt itself.
 */
const MIN_HOLD_MS = 30_000;
/**
 * A permit expires after this many times the limit of a hold. Without that, a suspect whose handler
 * never ends would keep its process from running any other suspect.
 */
const PERMIT_HOLDS = 20;
/**
 * During a drain, the worker repeats its claim at this interval. It thus ends the hold early if
 * another process has taken the suspect.
 */
const POLL_MS = 500;
/**
 * After a hold that has delayed claims, no permit is issued for at least this long. Held workers
 * poll, and this lets each of them notice that it may claim again.
 */
const MIN_REST_MS = 250;

/** A worker of this process, as far as a drain needs to know it. */
export interface IsolatedWorker {
  /** Whether it has running tasks, or claims or reports in flight. */
  readonly isBusy: boolean;
}

/** The right of one worker to claim and run one suspect. A process has one valid permit at most. */
export interface Permit {
  readonly worker: IsolatedWorker;
  /** The limit of a hold under this permit. */
  readonly holdMs: number;
  scope: Exclude<ClaimScope, "ordinary">;
  expiresMs: number;
  /** The time of the worker's next claim. It is set only while the permit waits for a drain. */
  pollMs?: number | undefined;
  /**
   * The hold on ordinary claims, if any. `hasDelayed` records whether a worker had to wait for it.
   */
  hold?: { readonly sinceMs: number; untilMs: number; hasDelayed: boolean } | undefined;
}

/**
 * Issues the permit of one process, and decides when its ordinary claims are held. All times are
 * monotonic.
 */
export class Isolation {
  readonly workers: Set<IsolatedWorker> = new Set();
  #permit: Permit | undefined;
  #restUntilMs = -Infinity;

  /**
   * Whether a hold forbids an ordinary claim now. Ask only with a claim to send, since it then
   * counts as delayed.
   */
  holdsClaim(nowMs: number): boolean {
    const hold = this.#permit?.hold;
    if (hold === undefined || nowMs >= hold.untilMs) return false;
    return hold.hasDelayed = true;
  }

  /**
   * Returns a permit if the worker may claim a suspect now. The worker must then send that claim,
   * and call {@link started}, {@link drain} or {@link end} with its outcome.
   */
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

  /** Starts or continues a hold, because the leader has a suspect that must run alone. */
  drain(permit: Permit, nowMs: number): void {
    assert(permit.pollMs === undefined, "a drain follows a claim");
    permit.hold ??= { sinceMs: nowMs, untilMs: nowMs + permit.holdMs, hasDelayed: false };
    permit.pollMs = nowMs + POLL_MS;
  }

  /**
   * Notes that the suspect was claimed. A hold continues only if the permit is for running alone.
   */
  started(permit: Permit): void {
    if (permit.scope !== "alone") permit.hold = undefined;
  }

  /**
   * Returns a permit. If its hold has delayed ordinary claims, the next permit waits for as long as
   * the hold lasted, so that suspects cannot starve the other tasks.
   */
  end(permit: Permit, nowMs: number): void {
    if (permit !== this.#permit) return;
    this.#permit = undefined;
    if (!permit.hold?.hasDelayed) return;
    const heldMs = Math.min(nowMs, permit.hold.untilMs) - permit.hold.sinceMs;
    this.#restUntilMs = nowMs + Math.max(MIN_REST_MS, heldMs);
  }

  /**
   * Takes back the permit of a closing worker if it only waits for a drain, which ends the hold.
   */
  withdraw(worker: IsolatedWorker): void {
    if (this.#permit?.worker === worker && this.#permit.pollMs !== undefined) {
      this.#permit = undefined;
    }
  }
}
