import type { SchedulerOptions } from "./scheduler.ts";
import type { HeldGrant } from "./grants.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";

const CHECK_INTERVAL_MS = 1_000;
const NESTED_AFTER_MS = 5_000;
const STALLED_AFTER_MS = 60_000;
const NESTED =
  "a call waits for a lock that this member holds: locks are not reentrant, so a nested call waits forever";
const STALLED =
  "a call has waited over a minute for a lock: look for work that hangs, or for locks taken in different orders";

type LockWaitsOptions = Pick<SchedulerOptions, "context" | "warn" | "signal">;

interface Wait {
  readonly name: string;
  readonly sinceMs: number;
  /** This member's hold of the lock at the time of the call. */
  readonly outer: HeldGrant | undefined;
}

/**
 * Warns once about each call that may be deadlocked. It goes by time, as async context cannot tell whether the outer work awaits the call,
 * and does not reach across members.
 */
export class LockWaits {
  readonly #options: LockWaitsOptions;
  readonly #waits = new Set<Wait>();
  #isChecking = false;

  constructor(options: LockWaitsOptions) {
    this.#options = options;
  }

  /** Watches a call. @returns Stops watching it. */
  add(name: string, outer: HeldGrant | undefined): () => void {
    const wait = { name, outer, sinceMs: this.#options.context.clock.now() };
    this.#waits.add(wait);
    if (!this.#isChecking) {
      this.#check().catch((error) => {
        this.#isChecking = false;
        this.#options.context.tolerate("watching lock waits", error);
      });
    }
    return () => void this.#waits.delete(wait);
  }

  async #check(): Promise<void> {
    const { context, warn, signal } = this.#options;
    this.#isChecking = true;
    while (this.#waits.size > 0 && !signal.aborted) {
      await pauseAtMost(context.clock, CHECK_INTERVAL_MS, signal);
      for (const wait of this.#waits) {
        const waitedMs = Math.round(context.clock.now() - wait.sinceMs);
        const mayBeNested = wait.outer?.hasEnded === false;
        if (waitedMs < (mayBeNested ? NESTED_AFTER_MS : STALLED_AFTER_MS)) continue;
        this.#waits.delete(wait);
        warn(mayBeNested ? NESTED : STALLED, { name: wait.name, waitedMs });
      }
    }
    this.#isChecking = false;
  }
}
