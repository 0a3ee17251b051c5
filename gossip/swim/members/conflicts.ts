import type { Address } from "../../strategy.ts";
import type { Turn } from "../turn.ts";

const REPORT_EVERY_MS = 30_000;
const MAX_NAMES = 1024;

/** Reports name conflicts. Each is counted, but emitted at most once per name every 30 s. */
export class ConflictReports {
  readonly #turn: Turn;
  readonly #reportedAt = new Map<string, number>();

  constructor(turn: Turn) {
    this.#turn = turn;
  }

  /** Reports that a name known at `known` was also claimed at `claimed`. */
  report(name: string, known: Address, claimed: Address): void {
    const { now } = this.#turn;
    this.#turn.count("eventNodeConflict");
    const reportedAt = this.#reportedAt.get(name);
    if (reportedAt !== undefined && now - reportedAt < REPORT_EVERY_MS) return;
    this.#reportedAt.delete(name);
    this.#reportedAt.set(name, now);
    const oldest = this.#reportedAt.keys().next().value;
    if (this.#reportedAt.size > MAX_NAMES && oldest !== undefined) this.#reportedAt.delete(oldest);
    this.#turn.emit({ type: "conflict", name, known, claimed });
  }
}
