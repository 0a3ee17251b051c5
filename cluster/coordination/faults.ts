/**
 * Decides what an error without a caller means for a member.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { type Faults, unclaimedAssertionSince } from "../../kit/faults.ts";
import { callGuarded } from "../../kit/guard.ts";
import { type Logger, LogThrottle } from "../../kit/logger.ts";
import { claim, InvariantError, latestFailedAssertion } from "../../kit/pure/assert.ts";
import { wordOf } from "../../kit/pure/words.ts";
import { ClusterError } from "./errors.ts";
import { importProblem } from "../../kit/load_module.ts";

/** The log line of a member that fails. */
export const FAILED_MESSAGE = "this member has failed and must be restarted";

const LOG_INTERVAL_MS = 30_000;
const RAISE_INTERVAL_MS = 1_000;
/** An error's message may quote a value of any size. */
const MAX_CAUSE_LENGTH = 500;

/** The member's cluster has been replaced by `recover()`, or has yielded to another. Unlike after other failures, a restart may not help. */
export class SupersededError extends ClusterError {
  /** Cause and remedy. */
  readonly detail: string;

  constructor(detail: string) {
    super("superseded", `Cannot start as ${detail}`);
    this.detail = detail;
  }
}

/** A test has crashed the member. Like a real crash, this one is neither logged nor emitted. */
export class SimulatedCrash extends Error {}

/** Options of {@link MemberFaults}. */
export interface MemberFaultsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly name: () => string;
  /** Stops the member. Called once. */
  readonly stop: (error: unknown) => void;
  /** Shows a problem in health. */
  readonly raise: (key: string, text: string) => void;
  /** Sees every error, for the simulator. */
  readonly observe: ((error: unknown) => void) | undefined;
}

/** The errors of one member, on one thread. */
export class MemberFaults implements Faults {
  readonly #options: MemberFaultsOptions;
  readonly #throttle = new LogThrottle(LOG_INTERVAL_MS);
  readonly #raises = new LogThrottle(RAISE_INTERVAL_MS);
  readonly #earlierAssertion = latestFailedAssertion();
  #failure: { readonly error: unknown } | undefined;

  constructor(options: MemberFaultsOptions) {
    this.#options = options;
  }

  readonly fail = (error: unknown): void => {
    claim(error);
    this.#fail(error);
  };

  readonly tolerate = (what: string, error: unknown): void => {
    const { name, observe } = this.#options;
    claim(error);
    observe?.(error);
    this.#log(`${what} failed`, error);
    const text = `${what} failed on ${name()}, which keeps serving: report the error in its log`;
    this.#raise(what, `${text} (${causeOf(error)})`);
  };

  /** Takes the errors of code that only observes the member. Its reads may still trip a core's assertion. */
  readonly monitoring = (error: unknown): void => {
    if (error instanceof InvariantError) this.fail(error);
    else this.tolerate("monitoring", error);
  };

  /** Finds an assertion that was caught outside any step. Its owner is unknown, so all members of the thread fail. */
  checkAssertions(): void {
    const error = unclaimedAssertionSince(this.#earlierAssertion);
    if (error !== undefined && this.#failure === undefined) this.#fail(error);
  }

  /** Keeps this thread's failed imports in health. */
  checkImports(): void {
    const problem = importProblem(this.#options.name);
    if (problem !== undefined) this.#raise("imports", problem);
  }

  /** Renews a problem well before it expires, so that health has no gap while errors repeat. */
  #raise(key: string, text: string): void {
    const { clock, raise } = this.#options;
    if (this.#raises.pass(key, clock.now()) === undefined) return;
    callGuarded(() => raise(key, text), () => {});
  }

  #fail(error: unknown): void {
    const { stop, observe } = this.#options;
    if (this.#failure !== undefined) {
      if (error !== this.#failure.error) this.#log("a further error followed the failure", error);
      return;
    }
    this.#failure = { error };
    observe?.(error);
    callGuarded(() => stop(error), this.fail);
  }

  #log(message: string, error: unknown): void {
    const { clock, logger } = this.#options;
    const heldBack = this.#throttle.pass(message, clock.now());
    if (heldBack !== undefined) logger.error(message, { error, heldBack });
  }
}

/** The health reason of a member that has failed. */
export function describeFailure(name: string, error: unknown): string {
  if (error instanceof SupersededError) return `${name} has stopped: ${error.detail}`;
  if (error instanceof SimulatedCrash) return `${name} was crashed by crash(): use another member`;
  return `${name} has failed and must be restarted: ${causeOf(error)}`;
}

/** The error of a call on a failed member. @param reason From {@link describeFailure}. */
export function failedError(
  action: string,
  reason: string,
  outcome: ClusterError["outcome"],
): ClusterError {
  return new ClusterError("failed", `Cannot ${action} as the member ${reason}`, { outcome });
}

function causeOf(error: unknown): string {
  return wordOf(error).slice(0, MAX_CAUSE_LENGTH).toWellFormed();
}
