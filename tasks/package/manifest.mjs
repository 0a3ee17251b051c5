// deno-lint-ignore-file explicit-module-boundary-types -- Node reads no TypeScript below node_modules; the types are in the comments.
/**
 * The parts of `package.json` that the build uses.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { root } from "./imports.mjs";

/**
 * Small dependencies that every program loads. They use less memory when bundled. An application
 * then has a second copy, so none of their symbols, classes or state may cross this package's API.
 */
export const bundled = ["@noble/hashes", "byte-encodings"];

const manifest = JSON.parse(await readFile(`${root}package.json`, "utf8"));

export const { bin = {}, exports } = manifest;

/** The packages that the build imports instead of bundling them. */
export const externals = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies })
  .filter((name) => !bundled.includes(name));

/**
 * Whether a specifier names one of {@link externals}, or a path in it.
 *
 * @param {string} specifier
 * @returns {boolean}
 */
export function isExternal(specifier) {
  return externals.some((name) => specifier === name || specifier.startsWith(`${name}/`));
}
