/** How long calls of one kind may take. It follows how long they do take: an etcd that is slow is better than none. */
export class Patience {
  readonly #most: number;
  #factor: number = 1;

  /** @param most The largest factor. */
  constructor(most: number) {
    this.#most = most;
  }

  /** Of the usual timeout. */
  get factor(): number {
    return this.#factor;
  }

  /** An answer came after so many usual timeouts. */
  answered(timeouts: number): void {
    this.#set(Math.max(1, 0.8 * this.#factor, 2 * timeouts));
  }

  /** No endpoint answered. */
  failed(): void {
    this.#set(2 * this.#factor);
  }

  #set(factor: number): void {
    this.#factor = Math.min(this.#most, factor);
  }
}
