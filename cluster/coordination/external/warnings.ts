import type { Logger } from "../../../kit/logger.ts";

/** An ongoing problem. */
export interface Problem {
  /** Stays the same while details of the text change. */
  readonly kind: string;
  /** Cause and remedy, in one line. */
  readonly text: string;
  /** Whether it is often too brief to be worth a warning. */
  readonly isTransient: boolean;
}

const FIRST_MS = 2_000;
const AGAIN_MS = 30_000;

/** Logs each problem twice a minute, and their end at the same level, so that a log of warnings has both. */
export class ProblemWarnings {
  readonly #logger: Logger;
  readonly #service: string;
  #dueMs = new Map<string, number>();
  #warned = false;

  constructor(logger: Logger, service: string) {
    this.#service = service;
    this.#logger = logger;
  }

  tick(problems: readonly Problem[], nowMs: number): void {
    if (problems.length === 0 && this.#dueMs.size === 0) return;
    const before = this.#dueMs;
    this.#dueMs = new Map();
    for (const { kind, text, isTransient } of problems) {
      const dueMs = before.get(kind) ?? nowMs + (isTransient ? FIRST_MS : 0);
      this.#dueMs.set(kind, dueMs > nowMs ? dueMs : nowMs + AGAIN_MS);
      if (dueMs > nowMs) continue;
      this.#warned = true;
      this.#logger.warn(text);
    }
    if (problems.length > 0 || !this.#warned) return;
    this.#warned = false;
    this.#logger.warn(`${this.#service} and the controller answer again`);
  }
}
