/**
 * A node's rate-limited logging and last error.
 *
 * @module
 */
import type { Refusal } from "../../gossip/strategy.ts";
import type { Clock } from "../../kit/clock.ts";
import type { NameConflict } from "../view/events.ts";
import { describeMismatches } from "../view/sharder_check.ts";
import type { LastError } from "./health.ts";
import { lastResort, LogThrottle } from "../../kit/logger.ts";
import type { LogFields, Logger } from "../../kit/logger.ts";
import { listed, wordOf } from "../../kit/pure/words.ts";

/** At most one line about the same subject in this time. */
const throttleMs = 60_000;

/** Options of {@link Reports}. */
export interface ReportsOptions {
  /** The node's name, in every line. */
  readonly name: string;
  readonly logger: Logger;
  /** Whether warnings and errors fall back to the console. */
  readonly usesConsole: boolean;
  readonly clock: Clock;
}

/** The reports of one node. */
export class Reports {
  readonly #options: ReportsOptions;
  readonly #throttle = new LogThrottle(throttleMs);
  #last: { readonly message: string; readonly at: number } | undefined;

  constructor(options: ReportsOptions) {
    this.#options = options;
  }

  /** Logs a metric that could not be read. The other metrics are still served. */
  readonly metricFailed = (metric: string, error: unknown): void => {
    this.log("warn", "a metric could not be read", { metric, error: wordOf(error) });
  };

  /** The last error; `undefined` when there was none. */
  get lastError(): LastError | undefined {
    if (this.#last === undefined) return undefined;
    const { message, at } = this.#last;
    return Object.freeze({ message, ageMs: this.#options.clock.now() - at });
  }

  /** Logs without rate limiting. */
  log(level: keyof Logger, message: string, fields: LogFields = {}): void {
    const { logger, name } = this.#options;
    logger[level](message, { node: name, ...fields });
  }

  /** Records and logs a non-fatal error. */
  error(level: keyof Logger, message: string, error: unknown): void {
    const detail = wordOf(error);
    this.#last = { message: `${message}: ${detail}`, at: this.#options.clock.now() };
    this.#logThrottled(message, level, message, { error: detail }, true);
  }

  /** Logs an expected failure in one line. Only health shows its details. */
  notice(message: string, error: unknown): void {
    this.#last = { message: `${message}: ${wordOf(error)}`, at: this.#options.clock.now() };
    this.log("info", message, {});
    if (this.#options.usesConsole) lastResort("warn", message, {});
  }

  /** Logs a refused input. */
  refusal(refusal: Refusal): void {
    this.#logThrottled(`refused ${refusal.reason}`, "warn", "incoming traffic was refused", {
      ...refusal,
    });
  }

  /** Warns about a weak set-up, or a peer without the secret. */
  security(message: string, fields: LogFields = {}): void {
    this.#logThrottled(message, "warn", message, fields, true);
  }

  /** Logs a warning from the gossip protocol. */
  warning(subject: string, detail: string): void {
    this.#logThrottled(`warning ${subject}`, "warn", "the gossip protocol reported a warning", {
      subject,
      detail,
    });
  }

  /** Warns that more keys move than necessary. */
  sharderWarning(detail: string): void {
    this.#logThrottled("sharder", "warn", "the sharder reported a warning", { detail });
  }

  /** Warns about the peers that have another sharder, if any. */
  sharderMismatches(names: readonly string[]): void {
    if (names.length === 0) return;
    this.#logThrottled("sharder mismatch", "warn", describeMismatches(names), {}, true);
  }

  /** Warns about a large value. */
  large(key: string, value: string): void {
    const bytes = new TextEncoder().encode(value).length;
    this.#logThrottled(`large ${key}`, "warn", "a key has a large value", { key, bytes });
  }

  /** Two live nodes claim one name. */
  conflict(conflict: NameConflict): void {
    this.#logThrottled(`conflict ${conflict.name}`, "warn", "two live nodes claim one name", {
      ...conflict,
    }, true);
  }

  /** Warns that no peer has been reached. */
  unreached(sought: readonly string[]): void {
    const reason = `it looked for ${listed(sought, ", ")}, and runs alone until a peer responds`;
    this.error("warn", "no other node was reached yet", reason);
  }

  /** Warns that a join succeeded without adding a peer. */
  stillAlone(fields: LogFields): void {
    const message =
      "the node is still alone: the responding peer may have the same name or address";
    this.#logThrottled(message, "warn", message, fields, true);
  }

  /** Another node of this process took the name. */
  replaced(advertiseAddr: string): void {
    const reason = `it is at ${advertiseAddr}: stop this node on its 'replaced' event`;
    this.error("warn", "another node of this name was started in this process", reason);
  }

  #logThrottled(
    subject: string,
    level: keyof Logger,
    message: string,
    fields: LogFields,
    isProblem = false,
  ): void {
    const held = this.#throttle.pass(subject, this.#options.clock.now());
    if (held === undefined) return;
    this.log(level, message, { ...fields, held });
    if (!isProblem || !this.#options.usesConsole || level !== "warn" && level !== "error") return;
    lastResort(level, message, { node: this.#options.name, ...fields });
  }
}
