import type { MemberContext } from "../../coordination/member_context.ts";
import { pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";

/** Runs rounds of database work one at a time, when woken, and repeats those that fail. */
export class RetryLoop {
  /** Why the last round failed. */
  failure: string | undefined;
  /** When the current round began, or the first of those that have failed since. */
  sinceMs: number = Infinity;
  readonly #context: MemberContext;
  readonly #signal: AbortSignal;
  readonly #round: () => Promise<void>;
  #isDue = false;
  #isRunning = false;

  constructor(context: MemberContext, signal: AbortSignal, round: () => Promise<void>) {
    this.#context = context;
    this.#signal = signal;
    this.#round = round;
  }

  /** Starts a round at the end of this turn, or after the current round. */
  wake(): void {
    this.#isDue = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#context.defer(this.#run);
  }

  readonly #run = async (): Promise<void> => {
    const { clock, local } = this.#context;
    if (this.#signal.aborted) return;
    this.#isDue = false;
    this.sinceMs = Math.min(this.sinceMs, clock.now());
    try {
      await this.#round();
      this.failure = undefined;
      this.sinceMs = Infinity;
    } catch (error) {
      const isFirst = this.failure === undefined;
      this.failure = (error as Error).message;
      this.#isDue = true;
      await pauseAtMost(clock, isFirst ? 1 : local.timing.checkMs, this.#signal);
    }
    this.#isRunning = false;
    if (this.#isDue) this.wake();
  };
}
