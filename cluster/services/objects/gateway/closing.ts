/**
 * The WebSockets whose close frames may still be unwritten at a shutdown. Deno writes a frame some
 * turns after `close()`, and discards it if the server or the process ends first. Only the client's
 * answer shows that it was written.
 *
 * @module
 */
import type { Clock } from "../../../../kit/clock.ts";

/** After this long without an answer, the remaining clients are taken to be silent. */
const QUIET_MS = 1_000;
/** Clients that keep connecting prolong the wait only until then. */
const MAX_WAIT_MS = 4_000;

/** The sockets that a gateway has closed since its shutdown began, and whose clients have not answered. */
export class ClosingSockets {
  readonly #clock: Pick<Clock, "now">;
  readonly #unanswered = new Set<object>();
  #hasBegun = false;
  #firstMs: number | undefined;
  #changedMs = -Infinity;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /** Whether the shutdown should still wait. */
  get isAwaited(): boolean {
    return this.#unanswered.size > 0 &&
      this.#clock.now() < Math.min(this.#changedMs + QUIET_MS, this.#firstMs! + MAX_WAIT_MS);
  }

  /** Idempotent. */
  begin(): void {
    this.#hasBegun = true;
  }

  add(socket: object): void {
    if (!this.#hasBegun) return;
    this.#unanswered.add(socket);
    this.#changedMs = this.#clock.now();
    this.#firstMs ??= this.#changedMs;
  }

  confirm(socket: object): void {
    if (this.#unanswered.delete(socket)) this.#changedMs = this.#clock.now();
  }
}
