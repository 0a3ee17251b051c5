// deno-lint-ignore-file explicit-module-boundary-types -- Node reads no TypeScript below node_modules; the types are in the comments.
/**
 * Finds the source files that the exports import. Only those are published.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { parseSync } from "rolldown/experimental";

/** The repository's root folder, with a trailing slash. */
export const root = fileURLToPath(new URL("../..", import.meta.url));

/** An import specifier and its offsets, including the quotes. */
/** @typedef {{ readonly start: number, readonly end: number, readonly name: string }} Request */

/**
 * The modules that a file imports or re-exports, types included, in the order of the text.
 *
 * @param {string} path
 * @param {string} text
 * @returns {Request[]}
 */
export function requests(path, text) {
  const { module, errors } = parseSync(path, text);
  if (errors.length > 0) throw new SyntaxError(`Cannot read ${path}: ${errors[0].message}`);
  const found = new Map();
  const add = ({ start, end }) => {
    // Computed specifiers never refer to this package's files.
    if (/^["'][^"']*["']$/.test(text.slice(start, end))) {
      found.set(start, { start, end, name: text.slice(start + 1, end - 1) });
    }
  };
  for (const { moduleRequest } of module.staticImports) add(moduleRequest);
  for (const { entries } of module.staticExports) {
    for (const { moduleRequest } of entries) if (moduleRequest) add(moduleRequest);
  }
  for (const { moduleRequest } of module.dynamicImports) add(moduleRequest);
  return [...found.values()].sort((a, b) => a.start - b.start);
}

/**
 * The transitive imports of `entries`, including them, as sorted paths relative to the root.
 *
 * @param {readonly string[]} entries
 * @param {(path: string) => Promise<string>} read
 * @returns {Promise<string[]>}
 */
export async function reached(entries, read = (path) => readFile(root + path, "utf8")) {
  const seen = new Set(entries.map((path) => posix.normalize(path)));
  for (const path of seen) {
    for (const { name } of requests(path, await read(path))) {
      if (name.startsWith(".")) seen.add(posix.join(posix.dirname(path), name));
    }
  }
  return [...seen].sort();
}
