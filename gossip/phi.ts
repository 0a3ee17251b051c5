/**
 * The φ accrual failure detector (Hayashibara, Défago, Yared, Katayama 2004) for one peer, with exponentially distributed gaps.
 *
 * With a mean gap of `μ` the chance that a heartbeat comes later than `t` is `e^(−t/μ)`, so that
 * `φ(t) = −log₁₀ e^(−t/μ) = t / (μ · ln 10)`: at φ = 1 one in ten suspicions is wrong, at φ = 8 one in a hundred million.
 *
 * The threshold applies to the **score** `t/μ`, the time since the last heartbeat in mean gaps. Kite and chitchat do the same, and
 * call it phi, without the ln 10:
 *
 * | | compared | default | as true φ |
 * | --- | --- | --- | --- |
 * | here, as in Kite | `t/μ > 20` | 20 | 8.7 |
 * | chitchat | `t/μ > 8` | 8 | 3.5 |
 * | Cassandra (as documented) | `φ > 8` | 8 | 8 |
 *
 * Thresholds from Kite or chitchat therefore apply unchanged. Multiply a true φ by
 * ln 10 ≈ 2.303.
 *
 * @module
 */
import { assertRange } from "../kit/pure/arguments.ts";

/** Options of {@link PhiEstimator}. */
export interface PhiOptions {
  /** The heartbeat interval expected before the first sample, in milliseconds. Above 0. */
  readonly priorMs: number;
  /** Weight of the prior, in samples. Above 0. @default {5} */
  readonly priorWeight?: number;
  /** Number of samples kept. 1 or more. @default {100} */
  readonly windowSize?: number;
  /**
   * Upper bound on a sample, so that one long pause does not distort the mean.
   *
   * @default {Infinity}
   */
  readonly maxGapMs?: number;
  /**
   * Lower bound on the mean, so that a burst of heartbeats cannot make it 0. Above 0.
   *
   * @default {priorMs / 4}
   */
  readonly minMeanMs?: number;
}

/**
 * Estimates the suspicion level of one peer. `now` is any clock in milliseconds; a clock that goes
 * back is treated as stopped.
 *
 * Intervals are integer microseconds with an exact running sum, so the mean never drifts and no
 * score is NaN or infinite.
 *
 * @example Usage
 * ```ts
 * import { PhiEstimator } from "@ck/cluster/gossip";
 * import { assert, assertEquals } from "@std/assert";
 *
 * const peer = new PhiEstimator({ priorMs: 1_000 }, 0);
 * for (let now = 500; now <= 50_000; now += 500) peer.heard(now);
 *
 * assertEquals(Math.round(peer.meanMs), 524); // (100 × 500 + 5 × 1000) / 105
 * assert(!peer.exceeds(20, 60_476));
 * assert(peer.exceeds(20, 60_477));
 * ```
 */
export class PhiEstimator {
  readonly #priorSumMicros: number;
  readonly #priorWeight: number;
  // The prior plus the assumed samples.
  #expectedMicros: number;
  #expectedWeight: number;
  readonly #windowSize: number;
  readonly #maxMicros: number;
  #minMeanMicros: number;
  readonly #gaps: number[] = [];
  #oldest = 0;
  #sum = 0;
  #last: number;
  #fresh = true;

  /**
   * Starts at `now`. The prior applies until the first heartbeat.
   *
   * @throws {RangeError} When an option is outside its range.
   */
  constructor(options: PhiOptions, now: number) {
    const {
      priorMs,
      priorWeight = 5,
      windowSize = 100,
      maxGapMs = Infinity,
      minMeanMs = priorMs / 4,
    } = options;
    for (
      const [name, value] of Object.entries({
        priorMs,
        priorWeight,
        windowSize,
        maxGapMs,
        minMeanMs,
      })
    ) {
      checkPositive(name, value);
    }
    this.#priorSumMicros = priorMs * 1000 * priorWeight;
    this.#priorWeight = priorWeight;
    this.#expectedMicros = this.#priorSumMicros;
    this.#expectedWeight = priorWeight;
    this.#windowSize = Math.max(1, Math.floor(windowSize));
    this.#maxMicros = maxGapMs * 1000;
    this.#minMeanMicros = minMeanMs * 1000;
    this.#last = now;
  }

  /** Number of samples in the window. */
  get gaps(): number {
    return this.#gaps.length;
  }

  /**
   * `μ = (Σ gaps + weight · prior) / (n + weight)`, in milliseconds, and at least `minMeanMs`.
   * Samples from {@link assume} count like the prior.
   */
  get meanMs(): number {
    return this.#meanMicros() / 1000;
  }

  /**
   * The mean of the prior and the observed intervals only, ignoring assumed samples and
   * `minMeanMs`.
   */
  get ownMeanMs(): number {
    return (this.#sum + this.#priorSumMicros) / (this.#gaps.length + this.#priorWeight) / 1000;
  }

  /**
   * Replaces the assumed samples with `weight` intervals of `meanMs`, both above 0. Use it to pool
   * measurements of other peers: a hundred samples alone leave the mean uncertain by several
   * percent.
   */
  assume(meanMs: number, weight: number): void {
    checkPositive("meanMs", meanMs);
    checkPositive("weight", weight);
    this.#expectedMicros = this.#priorSumMicros + meanMs * 1000 * weight;
    this.#expectedWeight = this.#priorWeight + weight;
  }

  /**
   * Lower bound on the mean. Raise it when intervals are expected to exceed those observed. Above
   * 0.
   */
  get minMeanMs(): number {
    return this.#minMeanMicros / 1000;
  }
  set minMeanMs(minMeanMs: number) {
    checkPositive("minMeanMs", minMeanMs);
    this.#minMeanMicros = minMeanMs * 1000;
  }

  /**
   * Records a heartbeat. Returns the interval in milliseconds, or `undefined` for the first
   * heartbeat after a {@link restart}.
   */
  heard(now: number): number | undefined {
    const gapMicros = Math.round(Math.max(0, now - this.#last) * 1000);
    this.#last = Math.max(this.#last, now);
    if (!this.#fresh) {
      this.#fresh = true;
      return undefined;
    }
    const gap = Math.min(gapMicros, this.#maxMicros);
    if (this.#gaps.length < this.#windowSize) this.#gaps.push(gap);
    else {
      this.#sum -= this.#gaps[this.#oldest]!;
      this.#gaps[this.#oldest] = gap;
      this.#oldest = (this.#oldest + 1) % this.#windowSize;
    }
    this.#sum += gap;
    return gapMicros / 1000;
  }

  /** Discards all samples and ignores the next interval. Use it after a long outage. */
  restart(): void {
    this.#gaps.length = 0;
    this.#oldest = 0;
    this.#sum = 0;
    this.#fresh = false;
  }

  /** Returns the score `t/μ`: the time since the last heartbeat, in mean intervals. */
  suspicion(now: number): number {
    return this.#silentMicros(now) / this.#meanMicros();
  }

  /** The true `φ = t / (μ · ln 10)`. */
  phi(now: number): number {
    return this.suspicion(now) / Math.LN10;
  }

  /**
   * Whether the score is strictly above `threshold`. Avoids division to be exact at the boundary.
   */
  exceeds(threshold: number, now: number): boolean {
    const weight = this.#gaps.length + this.#expectedWeight;
    const total = Math.max(this.#sum + this.#expectedMicros, this.#minMeanMicros * weight);
    return this.#silentMicros(now) * weight > threshold * total;
  }

  #silentMicros(now: number): number {
    return Math.max(0, Math.round((now - this.#last) * 1000));
  }

  #meanMicros(): number {
    const weight = this.#gaps.length + this.#expectedWeight;
    return Math.max(this.#minMeanMicros, (this.#sum + this.#expectedMicros) / weight);
  }
}

function checkPositive(name: string, value: number): void {
  assertRange("estimate suspicion", name, value, { above: 0 });
}
