// deno-lint-ignore-file explicit-module-boundary-types -- Node reads no TypeScript below node_modules; the types are in the comments.
/**
 * Collects the licences of the bundled dependencies.
 *
 * @module
 */
import { readdir, readFile } from "node:fs/promises";

/**
 * The folder of each dependency that has a module in the bundle, by its name.
 *
 * @param {readonly string[]} moduleIds paths with either separator
 * @param {string} root this package's folder, which may itself be in `node_modules`
 * @returns {Map<string, string>}
 */
export function bundledPackages(moduleIds, root) {
  const slashed = (path) => path.replaceAll("\\", "/");
  return new Map(
    moduleIds.map(slashed).sort().flatMap((id) => {
      const [folder, name] = /^.*\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(id) ?? [];
      return folder === undefined || slashed(root).startsWith(folder) ? [] : [[name, folder]];
    }),
  );
}

/**
 * @param {Iterable<string>} folders
 * @returns {Promise<string>}
 */
export async function licences(folders) {
  const texts = [...folders].map(async (folder) => {
    const { name, version } = JSON.parse(await readFile(`${folder}package.json`, "utf8"));
    const file = (await readdir(folder)).find((file) => /^licen[cs]e/i.test(file));
    return `${name} ${version}\n\n${await readFile(folder + file, "utf8")}`;
  });
  return (await Promise.all(texts)).join(`\n${"-".repeat(80)}\n\n`);
}
