/**
 * Checks what users pass to a queue.
 *
 * @module
 */
import type { QueuePolicy } from "../../../coordination/core/state.ts";
import { assertOptions, assertRange } from "../../../../kit/pure/arguments.ts";
import { assertInteger, assertKnown, misuse } from "../../../../kit/pure/options.ts";
import { shown } from "../../../../kit/pure/words.ts";
import type { Add } from "../core/commands.ts";
import type { AddOptions, QueueOptions } from "./types.ts";

const ADD = "add a task";
const USE = "use a queue";
const DEFAULT_ATTEMPTS = 5;
const MAX_ATTEMPTS = 1_000_000;
const DEFAULT_BACKOFF_MS = 1_000;
const MAX_NAME_LENGTH = 200;
/** A hundred years. */
const MAX_DURATION_MS = 100 * 365 * 86_400_000;

/** The names of `AddOptions`. */
export const ADD_OPTIONS: readonly string[] = [
  "id",
  "key",
  "delayMs",
  "attempts",
  "backoffMs",
  "priority",
  "onDuplicate",
  "signal",
];

/**
 * Checks a queue's name, an id or a key. NUL is refused, since it separates them in storage keys.
 */
export function assertName(action: string, what: string, name: unknown): void {
  if (
    typeof name === "string" && name !== "" && name.length <= MAX_NAME_LENGTH &&
    !name.includes("\0") && name.isWellFormed()
  ) return;
  const rule =
    `${what} must be a well-formed string of 1 to ${MAX_NAME_LENGTH} characters without NUL`;
  throw new TypeError(misuse(action, rule, shown(name)));
}

/** Checks a duration, and rounds it up to whole milliseconds. */
export function checkedDurationMs(action: string, name: string, ms: unknown): number {
  if (typeof ms === "number" && ms >= 0 && ms <= MAX_DURATION_MS) return Math.ceil(ms);
  const rule = `'${name}' must be a number of milliseconds from 0 to a hundred years`;
  throw new (typeof ms === "number" ? RangeError : TypeError)(misuse(action, rule, shown(ms)));
}

/** The options of a task, as a command carries them. `priority` and `onDuplicate` are `undefined` at their defaults. */
export type TaskSettings = Omit<Add, "type" | "queue" | "name" | "data">;

export function taskSettingsOf(options: AddOptions): TaskSettings {
  const { delayMs, attempts = DEFAULT_ATTEMPTS, priority = 0, onDuplicate = "ignore" } = options;
  assertInteger(ADD, "attempts", attempts, MAX_ATTEMPTS);
  if (!Number.isSafeInteger(priority)) {
    throw new RangeError(misuse(ADD, "'priority' must be a safe integer", shown(priority)));
  }
  if (onDuplicate !== "ignore" && onDuplicate !== "error" && onDuplicate !== "replace") {
    const rule = `'onDuplicate' must be "ignore", "error" or "replace"`;
    throw new TypeError(misuse(ADD, rule, shown(onDuplicate)));
  }
  const isOverdue = typeof delayMs === "number" && delayMs < 0;
  return {
    delayMs: isOverdue ? 0 : checkedDurationMs(ADD, "delayMs", delayMs ?? 0),
    attempts,
    backoffMs: checkedDurationMs(ADD, "backoffMs", options.backoffMs ?? DEFAULT_BACKOFF_MS),
    priority: priority || undefined,
    onDuplicate: onDuplicate === "ignore" ? undefined : onDuplicate,
  };
}

/**
 * Converts a queue's options to its policy, leaving out the defaults. It returns `undefined` if the
 * options name nothing, in which case the queue keeps its policy.
 *
 * @throws {TypeError | RangeError} When an option is invalid.
 */
export function policyOf(options: QueueOptions = {}): QueuePolicy | undefined {
  assertOptions(USE, options, ["perKey", "keepResultMs", "keepFailedMs", "maxBytes"]);
  if (Object.values(options).every((value) => value === undefined)) return undefined;
  const { perKey = {}, keepResultMs = 0, keepFailedMs = Infinity, maxBytes = Infinity } = options;
  assertNested("perKey", perKey, ["concurrency", "rate", "ordered"]);
  const { concurrency = 1, rate, ordered = true } = perKey;
  if (typeof ordered !== "boolean") {
    throw new TypeError(misuse(USE, "'perKey.ordered' must be a boolean", shown(ordered)));
  }
  if (concurrency !== Infinity) {
    assertRange(USE, "perKey.concurrency", concurrency, { type: "integer", min: 1 });
  }
  if (rate !== undefined) {
    assertNested("perKey.rate", rate, ["limit", "windowMs"]);
    assertRange(USE, "perKey.rate.limit", rate.limit, { type: "safe integer", min: 1 });
    assertRange(USE, "perKey.rate.windowMs", rate.windowMs, {
      type: "number",
      above: 0,
      max: MAX_DURATION_MS,
    });
  }
  assertRange(USE, "maxBytes", maxBytes, { type: "number", min: 1 });
  return {
    ...(concurrency > 1 && { concurrency: Math.min(concurrency, Number.MAX_SAFE_INTEGER) }),
    ...(!ordered && { ordered }),
    ...(rate && { rate: { limit: rate.limit, windowMs: Math.ceil(rate.windowMs) } }),
    ...(keepResultMs !== 0 &&
      { keepResultMs: checkedDurationMs(USE, "keepResultMs", keepResultMs) }),
    ...(keepFailedMs !== Infinity &&
      { keepFailedMs: checkedDurationMs(USE, "keepFailedMs", keepFailedMs) }),
    ...(maxBytes <= Number.MAX_SAFE_INTEGER && { maxBytes: Math.floor(maxBytes) }),
  };
}

function assertNested(name: string, value: unknown, known: readonly string[]): void {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    const rule = `'${name}' must be an object with ${known.join(" and ")}`;
    throw new TypeError(misuse(USE, rule, shown(value)));
  }
  assertKnown(USE, value, known, `${name}.`);
}
