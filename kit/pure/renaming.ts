/**
 * Translates JSON values between the names in the code and those of a format that cannot change.
 *
 * A renaming keeps the order of fields, so the serialized bytes depend on the names alone. It
 * validates nothing, and passes on unknown fields and values of another shape. Each pair of names
 * is swapped, so a received field that already has the code's name is never taken for that field,
 * and is written back as it came.
 *
 * @module
 */

/** A reversible translation. Neither direction throws or modifies its argument. */
export interface Renaming<T> {
  readonly encode: (value: T) => unknown;
  /** The result is only as valid as the input. */
  readonly decode: (stored: unknown) => T;
}

/** A renaming of any type, as a part of a larger one. */
export interface AnyRenaming {
  readonly encode: (value: never) => unknown;
  readonly decode: (stored: unknown) => unknown;
}

type Translate = (value: unknown) => unknown;
type Direction = keyof AnyRenaming;
type KeyOfAny<T> = T extends unknown ? keyof T & string : never;

/** For values whose stored names are those of the code. */
export const UNCHANGED: Renaming<unknown> = /* @__PURE__ */ renaming(() => (value) => value);

/**
 * Renames the fields of an object.
 *
 * @param storedNames The stored name of each field that has another one.
 * @param parts The renamings of field values, by their names in the code.
 */
export function fields<T>(
  storedNames: Partial<Record<KeyOfAny<T>, string>>,
  parts: Partial<Record<KeyOfAny<T>, AnyRenaming>> = {},
): Renaming<T> {
  const names = swaps(storedNames);
  return renaming((direction) => {
    const translations = translationsOf(parts, direction);
    return (value) => {
      if (!isObject(value)) return value;
      let result: Record<string, unknown> = {};
      for (const from of Object.keys(value)) {
        const to = names.get(from) ?? from;
        const translate = translations.get(direction === "encode" ? from : to);
        // An assignment to this key would set the prototype.
        if (to === "__proto__") result = { ...result, [to]: value[from] };
        else result[to] = translate === undefined ? value[from] : translate(value[from]);
      }
      return result;
    };
  });
}

/** Renames each element of an array. */
export function elements<T>(element: Renaming<T>): Renaming<readonly T[]> {
  return renaming((direction) => (value) =>
    Array.isArray(value) ? value.map((one) => element[direction](one)) : value
  );
}

/** Renames the strings of an enumeration. */
export function tags<T extends string>(storedTags: Partial<Record<T, string>>): Renaming<T> {
  const names = swaps(storedTags);
  return renaming(() => (value) => names.get(value) ?? value);
}

/**
 * Renames the members of a union by their `type`.
 *
 * @param storedTypes The stored tag of each type that has another one.
 * @param parts The renaming of each type that needs one, by its tag in the code.
 */
export function variants<T extends { readonly type: string }>(
  storedTypes: Partial<Record<T["type"], string>>,
  parts: Partial<Record<T["type"], AnyRenaming>>,
): Renaming<T> {
  const types = swaps(storedTypes);
  return renaming((direction) => {
    const translations = translationsOf(parts, direction);
    return (value) => {
      if (!isObject(value)) return value;
      const type = types.get(value.type);
      const retagged = type === undefined ? value : { ...value, type };
      const translate = translations.get((direction === "encode" ? value : retagged).type);
      return translate === undefined ? retagged : translate(retagged);
    };
  });
}

function renaming<T>(translation: (direction: Direction) => Translate): Renaming<T> {
  return { encode: translation("encode"), decode: translation("decode") as Renaming<T>["decode"] };
}

function swaps(storedNames: object): ReadonlyMap<unknown, string> {
  return new Map(Object.entries(storedNames).flatMap(([a, b]) => [[a, b], [b, a]]));
}

function translationsOf(parts: object, direction: Direction): ReadonlyMap<unknown, Translate> {
  return new Map(Object.entries(parts).map(([name, part]) => [name, part[direction]]));
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
