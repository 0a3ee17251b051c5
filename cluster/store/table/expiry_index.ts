const BLOCK_SLOTS = 64;

/**
 * The expiry time of each slot of a table, with a lower bound per block of slots. Unlike a heap it
 * costs nothing to renew a time, and no memory until one is set.
 */
export class ExpiryIndex {
  #times = new Float64Array(0);
  #blocks = new Float64Array(0);
  /** No slot expires before this time. */
  earliestMs: number = Infinity;

  get(slot: number): number {
    return slot < this.#times.length ? this.#times[slot]! : Infinity;
  }

  set(slot: number, expiresAtMs: number): void {
    if (expiresAtMs === Infinity && this.earliestMs === Infinity) return;
    if (slot >= this.#times.length) {
      if (expiresAtMs === Infinity) return;
      this.#resize(Math.ceil(slot * 1.5) + 4);
    }
    this.#times[slot] = expiresAtMs;
    const block = slot / BLOCK_SLOTS | 0;
    if (expiresAtMs < this.#blocks[block]!) this.#blocks[block] = expiresAtMs;
    if (expiresAtMs < this.earliestMs) this.earliestMs = expiresAtMs;
  }

  shrink(capacity: number): void {
    if (capacity < this.#times.length) this.#resize(capacity);
  }

  /** Up to `limit` expired slots, highest first: deleting one does not move those after it. */
  expired(nowMs: number, limit: number): number[] {
    const slots: number[] = [];
    if (nowMs < this.earliestMs) return slots;
    let earliestMs = Infinity;
    for (let block = this.#blocks.length - 1; block >= 0; block--) {
      if (this.#blocks[block]! <= nowMs) {
        let lowestMs = Infinity;
        for (let slot = (block + 1) * BLOCK_SLOTS - 1; slot >= block * BLOCK_SLOTS; slot--) {
          const timeMs = this.get(slot);
          if (timeMs <= nowMs && slots.push(slot) >= limit) return slots;
          lowestMs = Math.min(lowestMs, timeMs);
        }
        this.#blocks[block] = lowestMs;
      }
      earliestMs = Math.min(earliestMs, this.#blocks[block]!);
    }
    this.earliestMs = earliestMs;
    return slots;
  }

  #resize(capacity: number): void {
    const resized = (from: Float64Array, length: number) => {
      const to = new Float64Array(length).fill(Infinity);
      to.set(from.subarray(0, length));
      return to;
    };
    this.#times = resized(this.#times, capacity);
    this.#blocks = resized(this.#blocks, Math.ceil(capacity / BLOCK_SLOTS));
  }
}
