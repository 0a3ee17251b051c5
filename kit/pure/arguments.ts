/**
 * Checks of arguments that several modules share.
 *
 * @module
 */
import { assertKnown, misuse } from "./options.ts";
import { shown } from "./words.ts";

/** @throws {TypeError} Unless `options` is an object with only known options. */
export function assertOptions(action: string, options: unknown, known: readonly string[]): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(misuse(action, "'options' must be an object", shown(options)));
  }
  assertKnown(action, options, known);
}

/** @throws {TypeError} Unless `value` is a function. */
export function assertFunction(action: string, parameter: string, value: unknown): void {
  if (typeof value === "function") return;
  throw new TypeError(misuse(action, `'${parameter}' must be a function`, value));
}
