import { suggestion } from "./nearest.ts";

/** The message of an error for misuse. */
export function misuse(action: string, rule: string, value: unknown): string {
  return `Cannot ${action} as ${rule}: current value is ${String(value)}`;
}

/**
 * Merges options into their defaults. An unknown option throws, since ignoring a misspelt setting
 * would place keys differently than the other members do.
 *
 * @param action The action named in errors, such as `create a ring`.
 */
export function withDefaults<T extends object>(
  action: string,
  options: { readonly [K in keyof T]?: T[K] | undefined },
  defaults: T,
): T {
  if (typeof options !== "object" || options === null) {
    throw new TypeError(misuse(action, "'options' must be an object", options));
  }
  const settings = { ...defaults };
  const known = Object.keys(defaults);
  for (const name of Object.keys(options) as (keyof T & string)[]) {
    // Not `assertKnown()`, whose suggestions would exceed the size budget of `shard/`.
    if (!known.includes(name)) throw new TypeError(unknownOption(action, name, known));
    const value = options[name];
    if (value !== undefined) settings[name] = value;
  }
  return settings;
}

/** For names that are options of something else: the rest of a sentence that begins with the name. */
export type OptionPlaces = Readonly<Record<string, string>>;

/**
 * @param prefix The path of nested options, such as `limits.`.
 * @throws {TypeError} For an unknown option, with its right place or the nearest known name.
 */
export function assertKnown(
  action: string,
  options: object,
  known: readonly string[],
  prefix: string = "",
  places?: OptionPlaces,
): void {
  for (const name of Object.keys(options)) {
    if (known.includes(name)) continue;
    const hint = hintFor(name, known, prefix, places);
    throw new TypeError(unknownOption(action, prefix + name, known) + hint);
  }
}

/** The sentence that ends a message about an unknown option, or an empty string. */
export function hintFor(
  name: string,
  known: readonly string[],
  prefix: string,
  places?: OptionPlaces,
): string {
  return places && Object.hasOwn(places, name)
    ? `. '${name}' ${places[name]}`
    : suggestion(name, known, prefix);
}

function unknownOption(action: string, name: string, known: readonly string[]): string {
  return `Cannot ${action} as there is no option '${name}': known are ${known.join(", ")}`;
}

/** @throws {RangeError} Unless the value is an integer from 1 to `max`. */
export function assertInteger(
  action: string,
  name: string,
  value: number,
  max: number,
): void {
  // Not `assertRange()`, which would exceed the size budget of `shard/`.
  if (Number.isInteger(value) && value >= 1 && value <= max) return;
  throw new RangeError(misuse(action, `'${name}' must be an integer from 1 to ${max}`, value));
}
