import type { Prng } from "../../../../kit/pure/prng.ts";
import { oneOf } from "../../../draw.ts";

/** A machine's clock, which can drift and keeps running across process pauses and crashes. */
export class MachineClock {
  #rate = 1;
  #atUs = 0;
  #localMs: number;

  constructor(localMs: number) {
    this.#localMs = localMs;
  }

  /** Local milliseconds per simulated millisecond. */
  get rate(): number {
    return this.#rate;
  }

  /** Returns the local clock reading. */
  localMs(nowUs: number): number {
    return this.#localMs + (nowUs - this.#atUs) / 1000 * this.#rate;
  }

  /** Changes the rate without changing the current reading. */
  setRate(rate: number, nowUs: number): void {
    this.#localMs += (nowUs - this.#atUs) / 1000 * this.#rate;
    this.#atUs = nowUs;
    this.#rate = rate;
  }

  /** Moves the clock forward. */
  jump(ms: number): void {
    this.#localMs += ms;
  }
}

/**
 * The permitted clock rates: within the drift bound with lease reads, and within 20 % otherwise.
 *
 * @param leaseDrift Maximum relative drift between clocks, or `undefined` without leases.
 * @returns A function that maps -1 (slowest) through 1 (fastest) to a clock rate.
 */
export function clockRates(leaseDrift: number | undefined): (share: number) => number {
  // Rates 1 + x and 1 - x have relative drift d when x = d / (2 - d). Use 90 % of that bound.
  const max = leaseDrift === undefined ? 0.2 : 0.9 * leaseDrift / (2 - leaseDrift);
  return (share) => 1 + share * max;
}

/** Chooses `count` clock rates, each nominal or at an extreme of the permitted range. */
export function drawRates(random: Prng, leaseDrift: number, count: number): readonly number[] {
  const rateOf = clockRates(leaseDrift);
  return Array.from({ length: count }, () => rateOf(oneOf(random, [-1, 0, 1])));
}
