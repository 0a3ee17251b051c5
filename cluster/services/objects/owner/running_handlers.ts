import { assert } from "../../../../kit/pure/assert.ts";

/**
 * Counts the handlers of one partition whose promises are pending. Uncommitted writes do not count:
 * a loaded partition always has some, and they end soon.
 */
export class RunningHandlers {
  readonly #onEnd: () => void;
  #count = 0;
  #generation = 0;
  #slowCount = 0;

  /** @param onEnd Called when the last handler has ended, or the last slow one. */
  constructor(onEnd: () => void) {
    this.#onEnd = onEnd;
  }

  get isQuiet(): boolean {
    return this.#count === 0;
  }

  /** Whether a handler still runs that did at the latest {@link markSlow}. */
  get hasSlow(): boolean {
    return this.#slowCount > 0;
  }

  /** Returns the argument for {@link remove}. */
  add(): number {
    this.#count++;
    return this.#generation;
  }

  remove(generation: number): void {
    this.#subtract(1);
    const wasLastSlow = generation < this.#generation && --this.#slowCount === 0;
    if (wasLastSlow || this.isQuiet) this.#onEnd();
  }

  /** Removes the handlers of an activation that has ended. They may have been the slow ones. */
  abandon(count: number): void {
    if (count === 0) return;
    this.#subtract(count);
    this.#slowCount = 0;
    this.#onEnd();
  }

  markSlow(): void {
    this.#generation++;
    this.#slowCount = this.#count;
  }

  #subtract(count: number): void {
    this.#count -= count;
    assert(this.#count >= 0, "a handler ends once");
  }
}
