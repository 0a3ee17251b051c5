import { randomBytes } from "node:crypto";
import { clearTimeout, setTimeout } from "node:timers";
import { nextTurn } from "../../kit/scheduling/next_turn.ts";

/** The event loop and the randomness that a log uses. A simulation substitutes its own. */
export interface LogEnvironment {
  /** Calls `act` in a later turn of the event loop. */
  defer(act: () => void): void;
  /** Starts a timer that does not keep the process alive, and returns a function that cancels it. */
  setTimer(afterMs: number, fire: () => void): () => void;
  /** Returns random bytes for a storage ID. */
  randomBytes(length: number): Uint8Array;
}

/** The environment of a real process. */
export const systemLogEnvironment: LogEnvironment = {
  defer: (act) => nextTurn(act),
  setTimer(afterMs, fire) {
    const timer = setTimeout(fire, afterMs);
    timer.unref();
    return () => clearTimeout(timer);
  },
  randomBytes: (length) => new Uint8Array(randomBytes(length)),
};
