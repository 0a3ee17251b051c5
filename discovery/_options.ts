/**
 * Validates a source when it is created, so that a mistake throws there instead of being logged
 * later.
 *
 * @module
 */
import { assertInteger, assertKnown } from "../kit/pure/options.ts";

/** Creates the error for an invalid option. */
export function misuse(
  Class: TypeErrorConstructor | RangeErrorConstructor,
  rule: string,
  value: unknown,
): Error {
  return new Class(`Cannot discover peers as ${rule}: current value is ${shown(value)}`);
}

/** Uses JSON, which quotes strings and escapes invisible characters. */
function shown(value: unknown): string {
  const text = typeof value === "string" || value instanceof Array
    ? JSON.stringify(value)
    : String(value);
  return text.length <= 80 ? text : `${text.slice(0, 80)}… (${text.length} characters)`;
}

/**
 * Checks options that several sources share.
 *
 * @param known The valid option names.
 * @throws {TypeError} When one is unknown or of the wrong type.
 * @throws {RangeError} When `port` or `family` is out of range.
 */
export function checkOptions(options: unknown, known: readonly string[]): void {
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    throw misuse(TypeError, "'options' must be an object", options);
  }
  assertKnown("discover peers", options, known);
  const { port, family, resolver } = options as Readonly<Record<string, unknown>>;
  if (port !== undefined) assertInteger("discover peers", "port", port as number, 65_535);
  if (family !== undefined && family !== 4 && family !== 6) {
    throw misuse(RangeError, "'family' must be 4 or 6", family);
  }
  if (resolver !== undefined && (typeof resolver !== "object" || resolver === null)) {
    throw misuse(TypeError, "'resolver' must be an object", resolver);
  }
}

/**
 * Checks that a DNS name can be queried.
 *
 * @throws {TypeError} When it is not a string.
 * @throws {RangeError} When it is empty, longer than DNS can carry (253 characters), or has blanks or control characters in it.
 */
export function checkName(name: unknown): void {
  if (typeof name !== "string") throw misuse(TypeError, "'name' must be a string", name);
  // deno-lint-ignore no-control-regex
  if (name === "" || name.replace(/\.$/, "").length > 253 || /[\u0000-\u0020\u007f]/.test(name)) {
    throw misuse(RangeError, "'name' must be a DNS name of 1 to 253 characters", name);
  }
}

/**
 * Checks a list of addresses, which may be one string.
 *
 * @throws {TypeError} When it is not iterable.
 */
export function listOf(addresses: Iterable<string>): Iterable<string> {
  if (typeof addresses?.[Symbol.iterator] !== "function") {
    throw misuse(TypeError, "'addresses' must be a list of addresses", addresses);
  }
  return addresses;
}
