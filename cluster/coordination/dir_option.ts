/**
 * The option `dir` of the coordination strategies, and its variable.
 *
 * @module
 */
import { isGranted, memberVariable } from "../../kit/environment.ts";
import { misuse } from "../../kit/pure/options.ts";

/** What makes a value of `CK_DIR` another path than the one that was meant. */
const FAULTS: readonly (readonly [RegExp, string])[] = [
  [/\r/, "a carriage return"],
  [/^\s*["']/, "quotes"],
  [/^\s|\s$/, "white space at an end"],
  [/^false$/i, "capitals in false"],
];

/**
 * Completes `dir` from `CK_DIR`.
 *
 * @returns The directory, `false` if memory was chosen, or `undefined` if nothing was.
 * @throws {TypeError} When the option or the variable is no path.
 */
export function dirOption(action: string, dir: unknown): string | false | undefined {
  if (dir === undefined) return dirVariable(action);
  if (dir === false || (typeof dir === "string" && dir !== "")) return dir;
  throw new TypeError(misuse(action, "'dir' must be a path, or false", dir));
}

/**
 * Reads `CK_DIR`, as {@link dirOption} returns it.
 *
 * @throws {TypeError} When it has the quotes, spaces or line ending of the file that it came from, or misspells `false`.
 */
export function dirVariable(action: string): string | false | undefined {
  const value = memberVariable("CK_DIR");
  if (value === "false") return false;
  const fault = FAULTS.find(([pattern]) => pattern.test(value ?? ""))?.[1];
  if (value === undefined || fault === undefined) return value;
  const meant = value.trim().replace(/^["']|["']$/g, "").replace(/^false$/i, "false");
  const move = holdsFiles(value)
    ? `. The folder ${JSON.stringify(value)} already holds data: move it there first`
    : "";
  throw new TypeError(
    `Cannot ${action} as CK_DIR has ${fault}, which would be part of the path: write CK_DIR=${meant}, in a file with LF line endings${move}`,
  );
}

function holdsFiles(path: string): boolean {
  try {
    return isGranted({ name: "read", path }) &&
      globalThis.process.getBuiltinModule("node:fs").readdirSync(path).length > 0;
  } catch {
    return false;
  }
}
