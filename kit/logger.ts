/**
 * Logging. Any structurally compatible logger works. The default is LogTape, which is silent until
 * the application configures it.
 *
 * @module
 */
import { callGuarded } from "./guard.ts";
import { trimOldest } from "./pure/trim_oldest.ts";

/** The structured fields of a log line. */
export type LogFields = Readonly<Record<string, unknown>>;

/** A structural logger type, which LogTape, pino and `console` satisfy. */
export interface Logger {
  /** Details for debugging. */
  debug(message: string, fields?: LogFields): void;
  /** A notable change, such as a start, join or stop. */
  info(message: string, fields?: LogFields): void;
  /** A failure that the node tolerates. */
  warn(message: string, fields?: LogFields): void;
  /** A failure that should never happen. */
  error(message: string, fields?: LogFields): void;
}

/** The logger for `logger: false`. */
export const SILENT: Logger = Object.freeze({ debug() {}, info() {}, warn() {}, error() {} });

/** The key of LogTape's root logger, which all copies of LogTape in a process share. */
const root = Symbol.for("logtape.rootLogger");

interface WithLogTape {
  readonly [root]?: { getChild(category: readonly string[]): Logger };
}

/**
 * The default logger: LogTape's category `["@ck/cluster"]`. It is silent, and does not load
 * LogTape, until the application configures that.
 */
export function logtape(): Logger {
  const write = (level: keyof Logger) => (message: string, fields?: LogFields): void =>
    (globalThis as WithLogTape)[root]?.getChild(["@ck/cluster"])[level](message, fields);
  return Object.freeze({
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
  });
}

/**
 * Writes important messages to the console. If LogTape is loaded, its configuration applies
 * instead.
 */
export function lastResort(level: "warn" | "error", message: string, fields: LogFields): void {
  if ((globalThis as WithLogTape)[root] !== undefined) return;
  const details = Object.keys(fields).length > 0 ? [fields] : [];
  // deno-lint-ignore purity/quiet -- without a configured logger, problems would go unreported
  console[level](`@ck/cluster: ${message}`, ...details);
}

/** Tests cause faults on purpose, so only their errors reach the console. */
export function defaultLogger(isTest: boolean): Logger {
  const logger = logtape();
  const withFallback = (level: "warn" | "error") => (message: string, fields: LogFields = {}) => {
    logger[level](message, fields);
    lastResort(level, message, fields);
  };
  return {
    ...logger,
    ...(!isTest && { warn: withFallback("warn") }),
    error: withFallback("error"),
  };
}

/** Every pino logger has this key, also children and Fastify's. */
const PINO = Symbol.for("pino.serializers");

/** pino takes the fields first, and serializes an error only under the name `err`. */
function writeToPino(logger: Logger, level: keyof Logger, message: string, fields: LogFields = {}) {
  const { error, ...others } = fields;
  const pino = logger as unknown as Record<
    keyof Logger,
    (fields: LogFields, message: string) => void
  >;
  pino[level](error instanceof Error ? { ...others, err: error } : fields, message);
}

/** Wraps a logger so that it can neither throw nor reject. Its errors are dropped, because there is nowhere to log them. */
export function harmless(logger: Logger): Logger {
  const write = (level: keyof Logger) => (message: string, fields?: LogFields): void =>
    callGuarded(
      () =>
        PINO in logger
          ? writeToPino(logger, level, message, fields)
          : logger[level](message, fields),
      () => {},
    );
  return Object.freeze({
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
  });
}

/** Calls a notification callback of a component that has no logger. Its error goes to LogTape, or else to the console. */
export function notify(name: string, callback: () => unknown): void {
  callGuarded(callback, (error) => logCallbackError(name, error));
}

/** Logs a callback's error as {@link notify} does. */
export function logCallbackError(name: string, error: unknown): void {
  logtape().error(`${name} failed`, { error });
  lastResort("error", `${name} failed`, { error });
}

/** Allows one line per subject and period, and counts those that it suppresses. */
export class LogThrottle {
  readonly #periodMs: number;
  readonly #subjects = new Map<string, { at: number; held: number }>();

  /** Creates a throttle that lets one line pass in `periodMs`. */
  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  /**
   * Returns `undefined` to suppress a line about `subject`, or else the number suppressed since the
   * last one.
   */
  pass(subject: string, now: number): number | undefined {
    const last = this.#subjects.get(subject);
    if (last !== undefined && now - last.at < this.#periodMs) {
      last.held += 1;
      return undefined;
    }
    this.#subjects.delete(subject);
    this.#subjects.set(subject, { at: now, held: 0 });
    trimOldest(this.#subjects, 256); // peers control some subjects, such as conflicting names
    return last?.held ?? 0;
  }
}
