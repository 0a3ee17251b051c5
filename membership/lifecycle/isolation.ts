/**
 * Whether a node that looks for others has found any: one that has not works by itself, and looks as healthy as all.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Reports } from "../status/reports.ts";

/** After how long a node that reached nobody says so, unless something did before. */
const patienceMs = 5_000;

/** What {@link Isolation} works with. */
export interface IsolationOptions {
  readonly clock: Clock;
  readonly reports: Reports;
  /** Where the node looks for others, itself left out; empty: nowhere, as for the first node. */
  readonly sought: () => readonly string[];
}

/** The time until a node sees another one for the first time. */
export class Isolation {
  readonly #options: IsolationOptions;
  #state: "idle" | "looking" | "over" = "idle";
  #cancel = () => {};

  /** Creates it, for a node that does not look yet. */
  constructor(options: IsolationOptions) {
    this.#options = options;
  }

  /** Whether the node looks for others, and never saw one. */
  get lasts(): boolean {
    return this.#state === "looking" && this.#options.sought().length > 0;
  }

  /** The node looks for others from now on. */
  begin(): void {
    if (this.#state !== "idle") return;
    this.#state = "looking";
    const { clock, reports, sought } = this.#options;
    this.#cancel = clock.setTimer(patienceMs, () => {
      if (this.lasts && reports.lastError === undefined) reports.unreached(sought());
    });
  }

  /** The node sees so many members, itself included. */
  update(members: number): void {
    if (members > 1) this.end();
  }

  /** It is over, or the node is being stopped. */
  end(): void {
    this.#state = "over";
    this.#cancel();
  }
}
