/**
 * Reports failed assertions, whichever driver has caught them.
 *
 * @module
 */
import { type Logger, LogThrottle } from "../kit/logger.ts";
import { type InvariantError, latestFailedAssertion } from "../kit/pure/assert.ts";

const LOG_INTERVAL_MS = 30_000;

/** The failures on one thread. Members that share it cannot tell whose core has failed, so all report it. */
export class FailedAssertions {
  readonly #logger: Logger;
  readonly #raise: (key: string, text: string, forMs: number) => void;
  readonly #throttle = new LogThrottle(LOG_INTERVAL_MS);
  #seen: InvariantError | undefined = latestFailedAssertion();

  /** @param raise Shows a problem in health. */
  constructor(logger: Logger, raise: (key: string, text: string, forMs: number) => void) {
    this.#logger = logger;
    this.#raise = raise;
  }

  /** Logs a new failure, and shows it in health until the member restarts. */
  check(member: () => string, nowMs: number): void {
    const error = latestFailedAssertion();
    if (error === undefined || error === this.#seen) return;
    this.#seen = error;
    if (this.#throttle.pass(error.message, nowMs) === undefined) return;
    this.#logger.error("an internal assertion failed", { error });
    this.#raise("assertion", `restart ${member()}. ${error.message}`, Infinity);
  }
}
