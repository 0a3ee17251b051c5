/**
 * What the metrics read of jobs and locks. It imports no other code of this module, which a member
 * loads only on first use.
 *
 * @module
 */
import type { MemberContext } from "../../../coordination/member_context.ts";
import type { Clock } from "../../../../kit/clock.ts";
import { Durations, roundBoundsMs } from "../../../../kit/pure/durations.ts";
import type { JobProgress } from "../core/stats.ts";
import type { ComponentKey } from "../../../coordination/components.ts";

const JOB_METRICS: ComponentKey<JobMetrics> = { name: "job metrics" };

const WAIT_BOUNDS_MS = /* @__PURE__ */ roundBoundsMs(1, 300_000);

/** The member's one instance. */
export function jobMetricsOf(context: MemberContext): JobMetrics {
  return context.components.get(JOB_METRICS, () => new JobMetrics(context.clock));
}

/** The jobs that a member schedules, and its calls that wait for locks. */
export class JobMetrics {
  /** One for each partition that this member leads. */
  readonly schedulers: Set<() => readonly JobProgress[]> = new Set();
  /** How long calls waited, whether or not they got the lock. */
  readonly lockWaits: Durations = new Durations(WAIT_BOUNDS_MS);
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #waiting = new Set<{ readonly sinceMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get lockWaiters(): number {
    return this.#waiting.size;
  }

  get longestLockWaitMs(): number {
    const [oldest] = this.#waiting;
    return oldest === undefined ? 0 : this.#clock.now() - oldest.sinceMs;
  }

  /** Counts a call that waits for a lock. @returns Ends the wait. */
  startLockWait(): () => void {
    const wait = { sinceMs: this.#clock.now() };
    this.#waiting.add(wait);
    return () => {
      this.#waiting.delete(wait);
      this.lockWaits.add(this.#clock.now() - wait.sinceMs);
    };
  }
}
