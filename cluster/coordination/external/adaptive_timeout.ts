/** A timeout that follows observed latency, since a slow service is better than none. */
export class AdaptiveTimeout {
  readonly #maxFactor: number;
  #factor: number = 1;

  constructor(maxFactor: number) {
    this.#maxFactor = maxFactor;
  }

  /** The multiplier of the base timeout. */
  get factor(): number {
    return this.#factor;
  }

  /** Records a response's latency, in multiples of the base timeout. */
  answered(timeouts: number): void {
    this.#set(Math.max(1, 0.8 * this.#factor, 2 * timeouts));
  }

  /** No endpoint answered. */
  failed(): void {
    this.#set(2 * this.#factor);
  }

  #set(factor: number): void {
    this.#factor = Math.min(this.#maxFactor, factor);
  }
}
