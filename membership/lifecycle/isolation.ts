/**
 * Detects a node that has never found a peer, which would otherwise appear healthy.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import type { Reports } from "../status/reports.ts";

/** Delay before isolation is logged, unless another error already was. */
const warnAfterMs = 5_000;

/** Dependencies of {@link Isolation}. */
export interface IsolationOptions {
  readonly clock: Clock;
  readonly reports: Reports;
  /** Seeds and discovery sources, excluding this node. Empty for the first node. */
  readonly sought: () => readonly string[];
}

/** Tracks a node until it sees its first peer. */
export class Isolation {
  readonly #options: IsolationOptions;
  #state: "idle" | "looking" | "over" = "idle";
  #cancel = () => {};

  constructor(options: IsolationOptions) {
    this.#options = options;
  }

  /** Whether the node has seeds or discovery but has never seen a peer. */
  get isIsolated(): boolean {
    return this.#state === "looking" && this.#options.sought().length > 0;
  }

  /** Starts the warning timer. */
  begin(): void {
    if (this.#state !== "idle") return;
    this.#state = "looking";
    const { clock, reports, sought } = this.#options;
    this.#cancel = clock.setTimer(warnAfterMs, () => {
      if (this.isIsolated && reports.lastError === undefined) reports.unreached(sought());
    });
  }

  /** Records the member count, including this node. */
  update(members: number): void {
    if (members > 1) this.end();
  }

  /** Stops tracking, after the first peer or on shutdown. */
  end(): void {
    this.#state = "over";
    this.#cancel();
  }
}
