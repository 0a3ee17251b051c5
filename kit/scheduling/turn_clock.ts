/**
 * Time that also counts turns of the event loop. An exchange of messages takes several turns, so
 * where each turn is long, plain timeouts end every attempt just before it would have succeeded.
 *
 * It is for failure detection alone. Leases use the real clock.
 *
 * @module
 */
import type { Clock } from "../clock.ts";

/** A timer that is this late shows a busy event loop. */
const LATE_MS = 20;
/** The ticks end after this many have been on time. */
const CALM_TICKS = 8;

/**
 * A clock that advances by at most `maxTurnMs` in one turn of a busy event loop. It measures turns only
 * after a timer was late, so an idle process has no extra timer. That first delay does not count,
 * unless the clock has been read since.
 */
export class TurnClock implements Clock {
  /** Called after each measured turn, with the time for which it held up timers. */
  readonly turnListeners: Set<(blockedMs: number) => void> = new Set();
  readonly #clock: Clock;
  readonly #maxTurnMs: number;
  #skippedMs = 0;
  /** The time stands still here until the next tick. */
  #limitMs = Infinity;
  #lastMs = -Infinity;
  #calmTicks = 0;
  #cancelTick: (() => void) | undefined;
  #isClosed = false;

  constructor(clock: Clock, maxTurnMs: number) {
    this.#clock = clock;
    this.#maxTurnMs = maxTurnMs;
  }

  now(): number {
    return this.#lastMs = Math.min(this.#clock.now() - this.#skippedMs, this.#limitMs);
  }

  setTimer(afterMs: number, fire: () => void): () => void {
    const dueMs = this.now() + afterMs;
    let cancel: () => void;
    const arm = (leftMs: number): void => {
      const realDueMs = this.#clock.now() + leftMs;
      const skippedMs = this.#skippedMs;
      cancel = this.#clock.setTimer(leftMs, () => {
        this.observe(this.#clock.now() - realDueMs);
        const nowMs = this.now();
        const hasSlowed = this.#skippedMs > skippedMs || nowMs === this.#limitMs;
        if (hasSlowed && nowMs < dueMs) arm(Math.max(1, dueMs - nowMs));
        else fire();
      });
    };
    arm(Math.max(1, afterMs)); // also in virtual time, messages that have arrived are read first
    return () => cancel();
  }

  /** Takes the lateness of any timer of this thread. */
  observe(lateMs: number): void {
    if (lateMs < LATE_MS || this.#cancelTick !== undefined || this.#isClosed) return;
    this.#calmTicks = 0;
    this.#limitMs = Math.max(
      this.#lastMs,
      this.#clock.now() - this.#skippedMs - lateMs + 2 * LATE_MS,
    );
    this.#skip();
    this.#scheduleTick(lateMs);
    for (const listener of this.turnListeners) listener(lateMs);
  }

  /** Stops measuring. Timers keep working. */
  close(): void {
    this.#isClosed = true;
    this.#cancelTick?.();
    this.#skip();
  }

  #skip(): void {
    this.#skippedMs = Math.max(this.#skippedMs, this.#clock.now() - this.#limitMs);
    this.#limitMs = Infinity;
  }

  /** After a long turn the tick is the shortest timer, as runtimes may run all of those before a longer one. */
  #scheduleTick(blockedMs: number): void {
    const tickMs = blockedMs > this.#maxTurnMs ? 1 : this.#maxTurnMs / 4;
    const dueMs = this.#clock.now() + tickMs;
    this.#limitMs = this.now() + this.#maxTurnMs;
    this.#cancelTick = this.#clock.setTimer(tickMs, () => {
      const lateMs = this.#clock.now() - dueMs;
      this.#skip();
      this.#cancelTick = undefined;
      this.#calmTicks = lateMs < LATE_MS ? this.#calmTicks + 1 : 0;
      if (this.#calmTicks < CALM_TICKS) this.#scheduleTick(lateMs);
      for (const listener of this.turnListeners) listener(lateMs);
    });
  }
}
