/**
 * Checks of arguments that several modules share.
 *
 * @module
 */
import { assertKnown, hintFor, misuse, type OptionPlaces, withDefaults } from "./options.ts";
import { shown } from "./words.ts";

/** @throws {TypeError} Unless `options` is an object with only known options. */
export function assertOptions(action: string, options: unknown, known: readonly string[]): void {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(misuse(action, "'options' must be an object", shown(options)));
  }
  assertKnown(action, options, known);
}

/**
 * For a method that may serve as a listener, which is given an event or a signal's name in place of options.
 *
 * @throws {TypeError} When `options` is an object literal with an unknown option.
 */
export function assertKnownIfRecord(
  action: string,
  options: unknown,
  known: readonly string[],
): void {
  if ((options as object | null)?.constructor !== Object) return;
  assertKnown(action, options as object, known);
}

/** Returns a call's signal. @throws {TypeError} As {@link assertKnownIfRecord}, for any option but that and `others`. */
export function signalOf<Signal>(
  action: string,
  options: { readonly signal?: Signal },
  ...others: readonly string[]
): Signal | undefined {
  assertKnownIfRecord(action, options, [...others, "signal"]);
  return options.signal;
}

/** For a function that has no options. @throws {TypeError} When it is given one, which would have no effect. */
export function assertNoOptions(action: string, options: unknown, places?: OptionPlaces): void {
  if (typeof options !== "object" || options === null || Array.isArray(options)) return;
  const [name] = Object.keys(options);
  if (name === undefined) return;
  const hint = hintFor(name, [], "", places);
  throw new TypeError(
    `Cannot ${action} as there is no option '${name}': the call takes none${hint}`,
  );
}

/** `withDefaults()`, whose error also suggests the nearest name. */
export function optionsOf<T extends object>(
  action: string,
  options: { readonly [K in keyof T]?: T[K] | undefined },
  defaults: T,
): T {
  assertOptions(action, options, Object.keys(defaults));
  return withDefaults(action, options, defaults);
}

/** @throws {TypeError} Unless `value` is a function. */
export function assertFunction(action: string, parameter: string, value: unknown): void {
  if (typeof value === "function") return;
  throw new TypeError(misuse(action, `'${parameter}' must be a function`, shown(value)));
}

/** @throws {TypeError} Unless `value` is a boolean. */
export function assertBoolean(action: string, parameter: string, value: unknown): void {
  if (typeof value === "boolean") return;
  throw new TypeError(misuse(action, `'${parameter}' must be true or false`, shown(value)));
}

/** @throws {TypeError} Unless `value` is a string. */
export function assertString(action: string, parameter: string, value: unknown): void {
  if (typeof value === "string") return;
  throw new TypeError(misuse(action, `'${parameter}' must be a string`, shown(value)));
}

/** The valid values of a numeric option. It needs `min` or `above`. */
export interface NumberRange {
  /** Without it, a numeric string passes too, as some options have always accepted one. */
  readonly type?: "number" | "finite number" | "integer" | "safe integer" | undefined;
  readonly min?: number;
  readonly max?: number;
  /** Exclusive lower bound. */
  readonly above?: number;
  /** Exclusive upper bound. */
  readonly below?: number;
}

const TYPE_TESTS = {
  "number": (value: unknown) => typeof value === "number",
  "finite number": Number.isFinite,
  "integer": Number.isInteger,
  "safe integer": Number.isSafeInteger,
};

/** @throws {RangeError} Unless the value is in the range. */
export function assertRange(
  action: string,
  name: string,
  value: unknown,
  { type, min, max = Infinity, above, below }: NumberRange,
): void {
  const number = value as number;
  if (
    (type === undefined || TYPE_TESTS[type](value)) &&
    (above === undefined ? number >= min! : number > above) &&
    (below === undefined ? number <= max : number < below)
  ) return;
  let bounds = above === undefined ? `of at least ${min}` : `above ${above}`;
  if (below !== undefined) bounds += ` and below ${below}`;
  else if (max < Infinity) {
    bounds = above === undefined ? `from ${min} to ${max}` : `${bounds} and at most ${max}`;
  }
  const rule = `'${name}' must be ${type === "integer" ? "an" : "a"} ${type ?? "number"} ${bounds}`;
  throw new RangeError(misuse(action, rule, shown(value)));
}
