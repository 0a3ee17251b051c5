/**
 * Checks what users pass to a queue.
 *
 * @module
 */
import { misuse } from "../../kit/pure/options.ts";
import { shown } from "../../kit/pure/words.ts";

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
  "signal",
];

/** For a queue's name, an id and a key. */
export function assertName(action: string, what: string, name: unknown): void {
  if (
    typeof name === "string" && name !== "" && name.length <= MAX_NAME_LENGTH &&
    !name.includes("\0") && name.isWellFormed()
  ) return;
  const rule =
    `${what} must be a well-formed string of 1 to ${MAX_NAME_LENGTH} characters without NUL`;
  throw new TypeError(misuse(action, rule, shown(name)));
}

/** Returns whole milliseconds. */
export function checkedDurationMs(action: string, name: string, ms: unknown): number {
  if (typeof ms === "number" && ms >= 0 && ms <= MAX_DURATION_MS) return Math.ceil(ms);
  const rule = `'${name}' must be a number of milliseconds from 0 to a hundred years`;
  throw new (typeof ms === "number" ? RangeError : TypeError)(misuse(action, rule, shown(ms)));
}
