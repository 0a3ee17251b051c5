/** Counters by name. Names beyond the first 64 count as `other`. */
export class Tally {
  readonly #counts = new Map<string, number>();

  /** Adds to one count. */
  add(name: string, by: number = 1): void {
    const key = this.#counts.has(name) || this.#counts.size < 64 ? name : "other";
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + by);
  }

  /** The sum of all counts. */
  get total(): number {
    let sum = 0;
    for (const count of this.#counts.values()) sum += count;
    return sum;
  }

  /** A snapshot of the counts. */
  get counts(): Readonly<Record<string, number>> {
    return Object.freeze(Object.fromEntries(this.#counts));
  }
}
