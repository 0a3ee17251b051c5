/**
 * Decides how long a restarted member listens for running members before an election. No restart is
 * exempt: a restored machine has the files and the clock of one that has just closed, and does not
 * know who has joined since.
 *
 * @module
 */
import { BOOTSTRAP_TIMES } from "./contract.ts";

/** The wait counts timers of this length instead of time, since a blocked event loop reads no hello. */
export const TICK_MS = 100;
/** A program that listens only after `start()` has resolved would otherwise never start. */
const MAX_PORT_CLOSED_MS = 3_000;

/** What a member knows at one tick. */
export interface StartStatus {
  /** Whether its address fails its own probes, as when the server in which it is mounted does not listen yet. */
  readonly isPortClosed: boolean;
  /** Whether it still waits for a peer's response to an earlier probe. */
  readonly hasSlowProbe: boolean;
  readonly isSoleVoter: boolean;
}

/** The wait of one start. */
export class StartWait {
  #closedMs = 0;
  #listenedMs = 0;

  /** Counts one tick. @returns Whether the wait has ended. */
  tick({ isPortClosed, hasSlowProbe, isSoleVoter }: StartStatus): boolean {
    if (isPortClosed) this.#closedMs += TICK_MS;
    else this.#listenedMs += TICK_MS;
    // No other voter can stop a sole one, so it gives a slow peer more time.
    const { initialDelayMs, responseTtlMs } = BOOTSTRAP_TIMES;
    const neededMs = isSoleVoter && hasSlowProbe ? responseTtlMs : initialDelayMs;
    return this.#listenedMs >= neededMs || this.#closedMs > MAX_PORT_CLOSED_MS;
  }
}
