/** Measures how long conditions take to hold again. @module */

/** All conditions must hold for this long, which exceeds the default lease. */
const STABLE_MS = 3_000;

/** A condition and its deadline. */
export interface Condition {
  readonly name: string;
  readonly limitMs: number;
  /** Empty while the condition holds. */
  problems(): readonly string[];
}

/** Polls conditions until all are stable, or one fails after its limit. */
export class Recovery {
  /** When each condition last failed, in milliseconds since the start. */
  readonly tookMs: Map<string, number>;
  failure: string | undefined;
  readonly #conditions: readonly Condition[];

  constructor(conditions: readonly Condition[]) {
    this.#conditions = conditions;
    this.tookMs = new Map(conditions.map(({ name }) => [name, 0]));
  }

  /** @returns Whether the measurement has ended. */
  poll(elapsedMs: number): boolean {
    for (const { name, limitMs, problems } of this.#conditions) {
      const found = [...new Set(problems())];
      if (found.length === 0) continue;
      this.tookMs.set(name, elapsedMs);
      if (elapsedMs <= limitMs) continue;
      this.failure ??= `${name} took over ${limitMs / 1_000} s: ${found.slice(0, 6).join("; ")}`;
    }
    return this.failure !== undefined || elapsedMs - Math.max(...this.tookMs.values()) >= STABLE_MS;
  }
}
