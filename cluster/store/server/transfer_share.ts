import type { Clock } from "../../../kit/clock.ts";
import { timingOf } from "../../coordination/core/timing.ts";

/** Writes are crowding out a transfer if a round trip takes this long while this much is committed. */
const SLOW_ROUND_TRIP_MS = 10;
const FLOOD_BYTES = 256 * 1024;
const MAX_HOLD_MS = 1_000;

/**
 * Gives up to half of a member's time to its transfers while writes saturate it. A transfer needs
 * many round trips, and each would wait behind all the writes in flight. Holding back commits
 * fills the callers' windows, which frees the event loop and the network.
 */
export class TransferShare {
  /** The size of all commits of the member's leaders. */
  committedBytes: number = 0;
  readonly #clock: Clock;
  readonly #maxHoldMs: number;
  #held: (() => void)[] | undefined;
  #releasedMs = -Infinity;
  #cancel: (() => void) | undefined;

  constructor(clock: Clock, leaseMs: number) {
    this.#clock = clock;
    this.#maxHoldMs = Math.min(MAX_HOLD_MS, timingOf(leaseMs).attemptMs);
  }

  /** Whether writes are held back now. */
  get isHolding(): boolean {
    return this.#held !== undefined;
  }

  /** Calls back when the current hold ends. */
  afterHold(resume: () => void): void {
    this.#held!.push(resume);
  }

  /** Times a request to a lagging replica. @returns The function to call at its response. */
  measure(): () => void {
    const [sentMs, bytes] = [this.#clock.now(), this.committedBytes];
    return () => {
      const tookMs = this.#clock.now() - Math.max(sentMs, this.#releasedMs);
      const isStarved = tookMs >= SLOW_ROUND_TRIP_MS && this.committedBytes - bytes >= FLOOD_BYTES;
      if (!isStarved || this.isHolding) return;
      this.#held = [];
      this.#cancel = this.#clock.setTimer(Math.min(tookMs, this.#maxHoldMs), () => this.#release());
    };
  }

  close(): void {
    this.#cancel?.();
    this.#releasedMs = Infinity;
  }

  #release(): void {
    const held = this.#held!;
    this.#held = undefined;
    this.#releasedMs = this.#clock.now();
    for (const resume of held) resume();
  }
}
