const PERIOD_MS = 5_000;
/** A start or a burst of work is over sooner. */
const LASTING_PERIODS = 3;
/** A period lags if this share of its timers is late, and more of them than a few long stalls explain. */
const LATE_SHARE = 0.3;
const MIN_LATE_TIMERS = 4;

/** Detects an event loop that is blocked for much of the time, from the lateness of timers. */
export class EventLoopLag {
  readonly #thresholdMs: number;
  #period = { elapsedMs: 0, timers: 0, late: 0, maxLateMs: 0 };
  #laggingPeriods = 0;
  /** While the lag lasts, the longest delay of the last period. */
  lastingMs: number | undefined;

  /** @param thresholdMs The delay from which a timer counts as late. */
  constructor(thresholdMs: number) {
    this.#thresholdMs = thresholdMs;
  }

  /** Records a timer that was set to `intervalMs`. */
  record(intervalMs: number, lateMs: number): void {
    const period = this.#period;
    period.elapsedMs += intervalMs + lateMs;
    period.timers++;
    if (lateMs >= this.#thresholdMs) period.late++;
    period.maxLateMs = Math.max(period.maxLateMs, lateMs);
    if (period.elapsedMs < PERIOD_MS) return;
    const lags = period.late >= Math.max(MIN_LATE_TIMERS, LATE_SHARE * period.timers);
    this.#laggingPeriods = lags ? this.#laggingPeriods + 1 : 0;
    this.lastingMs = this.#laggingPeriods >= LASTING_PERIODS ? period.maxLateMs : undefined;
    this.#period = { elapsedMs: 0, timers: 0, late: 0, maxLateMs: 0 };
  }
}
