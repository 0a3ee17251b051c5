// deno-lint-ignore-file explicit-module-boundary-types -- Node reads no TypeScript below node_modules; the types are in the comments.
/**
 * Limits on the code that each export loads. The chunks are planned within them, and the build is
 * checked against them.
 *
 * @module
 */
import { isAbsolute, relative, sep } from "node:path";
import { root } from "./imports.mjs";

const MAX_LOADED_SHARES = [[/^\.\/adapters\//, 0.15], [/^\.\/(membership|raft)$/, 0.7]];
const TOOLKIT_EXPORT =
  /^\.\/(shard|gossip|membership|raft|transport|memconn|advertise|discovery|metrics|testing)(\/|$)/;

/**
 * @typedef {object} Limits
 * @property {number} maxLoadedShare The code that an import may load, as a share of the main entry's.
 * @property {boolean} isIndependent Whether it may load only directories that its sources import.
 */

/**
 * @param {string} name An export, such as `./raft`.
 * @returns {Limits}
 */
export function limitsOf(name) {
  return {
    maxLoadedShare: MAX_LOADED_SHARES.find(([pattern]) => pattern.test(name))?.[1] ?? Infinity,
    isIndependent: TOOLKIT_EXPORT.test(name),
  };
}

/**
 * The top-level directories of some files. Each layer of `cluster/` counts as one.
 *
 * @param {Iterable<string>} files Absolute paths. The bundler's virtual modules are ignored.
 * @returns {Set<string>}
 */
export function directoriesOf(files) {
  return new Set(
    [...files].filter(isAbsolute).map((file) => {
      const [top, layer] = relative(root, file).split(sep);
      return top === "cluster" ? `${top}/${layer}` : top;
    }),
  );
}
