/**
 * Lets a voluntary move wait until a partition is quiet, which means that none of its handlers is
 * running. Uncommitted writes do not count: a loaded partition always has some, and they end soon.
 *
 * @module
 */
import { assert } from "../../kit/pure/assert.ts";
import type { OwnerServices } from "./services.ts";

type Services = Pick<OwnerServices, "clock" | "ticking" | "drainTimeoutMs" | "quietDeadlineMs">;

/** Counts the handlers of one partition whose promises are pending. */
export class RunningHandlers {
  readonly #services: Services;
  readonly #waits = new Set<{ tick(nowMs: number): void }>();
  #count = 0;

  constructor(services: Services) {
    this.#services = services;
  }

  get isQuiet(): boolean {
    return this.#count === 0;
  }

  add(): void {
    this.#count++;
  }

  remove(count: number): void {
    this.#count -= count;
    assert(this.#count >= 0, "a handler ends once");
    if (!this.isQuiet || this.#waits.size === 0) return;
    for (const wait of this.#waits) wait.tick(this.#services.clock.now());
  }

  /** Calls back synchronously at the first quiet moment, or when the time for waiting has ended. */
  whenQuiet(callback: () => void): void {
    const services = this.#services;
    const startMs = services.clock.now();
    const wait = {
      tick: (nowMs: number) => {
        const deadlineMs = Math.min(startMs + services.drainTimeoutMs, services.quietDeadlineMs);
        if (!this.isQuiet && nowMs < deadlineMs) return;
        this.#waits.delete(wait);
        services.ticking.delete(wait);
        callback();
      },
    };
    this.#waits.add(wait);
    services.ticking.add(wait);
    wait.tick(startMs);
  }
}
