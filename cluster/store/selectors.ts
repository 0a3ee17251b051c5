/**
 * Checks the arguments that select what a call deletes or lists. A mistake in them would widen the
 * call to everything. Only handles check them, so requests of older clients keep their meaning.
 *
 * @module
 */
import { assertKnown, misuse } from "../../kit/pure/options.ts";
import { shown } from "../../kit/pure/words.ts";
import { typeOf } from "./value_forms.ts";

/**
 * An array, a pattern or a promise has no unknown option, and would otherwise select everything.
 *
 * @param others The options that select nothing, and so may be `undefined`.
 * @throws {TypeError} Unless `options` is a record of known options, whose selectors have values.
 */
export function assertSelectors(
  action: string,
  options: unknown,
  selectors: readonly string[],
  others: readonly string[] = ["signal"],
): void {
  if (typeOf(options) !== "Object") {
    const rule = `'options' must be an object, as in { ${selectors.join(", ")} }`;
    throw new TypeError(misuse(action, rule, shown(options)));
  }
  const record = options as Readonly<Record<string, unknown>>;
  assertKnown(action, record, [...selectors, ...others]);
  const missing = selectors.find((name) => name in record && (record[name] ?? null) === null);
  if (missing === undefined) return;
  throw new TypeError(
    `Cannot ${action} as '${missing}' is ${
      record[missing]
    }: pass a value, or omit the option to select everything`,
  );
}

/** Returns the prefix of `list` or `clear`, which is empty only if the whole is meant. */
export function selectedPrefix(
  action: string,
  method: "list" | "clear",
  options: { readonly prefix?: string | undefined },
): string {
  assertSelectors(action, options, ["prefix"]);
  if (method === "clear" && options.prefix === "") {
    throw new TypeError(
      `Cannot ${action} as 'prefix' is empty: pass a prefix, or call clear() to delete everything`,
    );
  }
  if (method === "clear" && String(options.prefix).endsWith("*")) {
    throw new TypeError(
      `Cannot ${action} as 'prefix' ends in "*", which is no wildcard: omit it, or delete() the keys that list() yields`,
    );
  }
  return options.prefix ?? "";
}

/** @param extra The arguments behind the last one that the call takes. */
export function assertNoExtra(action: string, extra: readonly unknown[], usage: string): void {
  if (extra.length === 0) return;
  throw new TypeError(`Cannot ${action} as the call has too many arguments: use ${usage}`);
}
