/**
 * Formats untrusted values for messages, on one line of bounded length.
 *
 * @module
 */

/** Spaces other than U+0020, and characters without a glyph. */
const INVISIBLE = /(?! )[\p{Zs}\p{Default_Ignorable_Code_Point}]/gu;

/** A short description of an error. It never throws, even if the error's getters do. */
export function wordOf(error: unknown): string {
  try {
    return error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  } catch {
    return "an error that cannot be printed";
  }
}

/** The message of any thrown value, without the error's name. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : wordOf(error);
}

/** A value as part of a message about it: printable, at most 80 characters and a note. */
export function shown(value: unknown): string {
  const line = text(value).replace(INVISIBLE, escaped)
    .replace(/[^\x20-\x7e\u00a1-\uffff]|[\u2028\u2029]/g, "\ufffd").toWellFormed();
  return line.length <= 80 ? line : `${line.slice(0, 77)}… (${line.length} characters)`;
}

/** The first few of many items. */
export function listed(items: readonly string[], separator: string): string {
  const most = 8;
  if (items.length <= most) return items.join(separator);
  return `${items.slice(0, most).join(separator)}${separator}and ${items.length - most} more`;
}

function escaped(character: string): string {
  return character.replace(
    /[^]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

function text(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "function") return `the function ${value.name || "without a name"}`;
  try {
    return String(value);
  } catch {
    return "an object that cannot be printed";
  }
}

/** The warning for a prefix that looks like a pattern, if it does. It omits the prefix, which may be personal data. */
export function patternWarningOf(prefix: string | undefined, place: string): string | undefined {
  if (!prefix?.endsWith("*")) return undefined;
  return `a prefix for ${place} ends in "*", which matches only itself: omit it, as a prefix is no pattern`;
}
