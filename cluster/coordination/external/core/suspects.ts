/**
 * Remembers the running members that may use another database, so that one slow response does not
 * let a candidate start on a copy.
 *
 * @module
 */

/** What a listed member's response shows. `unproven`: it runs, but its database is unknown. */
export type Evidence = "cleared" | "otherDatabase" | "unproven" | "silent";

/** One process's suspects, across its candidacies. */
export class Suspects {
  readonly #timeoutMs: number;
  #deadlinesMs = new Map<string, number>();

  /** @param timeoutMs How long a member that stopped or lost its database delays the candidate. */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Takes one survey's evidence by address. Returns an address whose proof must be awaited. */
  observe(survey: ReadonlyMap<string, Evidence>, nowMs: number): string | undefined {
    const before = this.#deadlinesMs;
    this.#deadlinesMs = new Map();
    for (const [addr, evidence] of survey) {
      if (evidence === "cleared" || (evidence === "silent" && !before.has(addr))) continue;
      const keptMs = evidence === "otherDatabase" ? undefined : before.get(addr);
      this.#deadlinesMs.set(addr, keptMs ?? nowMs + this.#timeoutMs);
    }
    return [...this.#deadlinesMs].find(([, deadlineMs]) => nowMs < deadlineMs)?.[0];
  }
}
