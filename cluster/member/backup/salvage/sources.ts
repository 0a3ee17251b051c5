/**
 * Finds the store's files behind the paths that an operator has named.
 *
 * @module
 */
import { readdir, realpath, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

/** The files of one journal. */
export interface Source {
  /** An absolute path without links. */
  readonly directory: string;
  /** `former-<lineage>-` for the files of a former cluster, otherwise empty. */
  readonly prefix: string;
}

const STORE_FILE = /^(former-\w*-)?(?:log|snapshot)-[1-9]\d*(\.tmp)?$/;
const ASIDE_FOLDER = /^(?:data|tail)-\d+$/;

/** A path or pattern that names a source on the command line. */
export function pathOf({ directory, prefix }: Source): string {
  return prefix === "" ? directory : join(directory, `${prefix}*`);
}

/** Whether a path has the name of a store's log or snapshot. */
export function isStoreFile(path: string): boolean {
  return STORE_FILE.test(basename(path));
}

/** Whether a source holds a history that its member has left, which the member's state does not describe. */
export function isSetAside({ directory }: Source): boolean {
  return ASIDE_FOLDER.test(basename(directory));
}

/** The directory of the member that wrote a source, or the source's own if it was moved. */
export function memberDirectoryOf({ directory }: Source): string {
  const parent = dirname(directory);
  if (basename(directory) === "data") return parent;
  return basename(parent) === "aside" ? dirname(parent) : directory;
}

/** The other sources in the same members' directories. */
export async function omittedSources(sources: readonly Source[]): Promise<readonly string[]> {
  const namesIn = (directory: string) => readdir(directory).catch((): string[] => []);
  const found = new Set<string>();
  for (const source of sources) {
    const aside = join(memberDirectoryOf(source), "aside");
    const folders = (await namesIn(aside)).filter((name) => ASIDE_FOLDER.test(name));
    for (const directory of [source.directory, ...folders.map((name) => join(aside, name))]) {
      for (const prefix of prefixesOf(await namesIn(directory))) {
        found.add(pathOf({ directory, prefix }));
      }
    }
  }
  for (const source of sources) found.delete(pathOf(source));
  return [...found].sort();
}

/**
 * Resolves a member's directory, a folder of store files, or a `former-*` file, which stands for
 * all files of its cluster.
 *
 * @throws {Error} When the path is none of these.
 */
export async function findSource(path: string): Promise<Source> {
  if (!(await stat(path)).isDirectory()) {
    const prefix = STORE_FILE.exec(basename(path))?.[1];
    if (prefix !== undefined) return { directory: await realpath(dirname(path)), prefix };
    throw new Error("it is neither a folder nor a former-* file");
  }
  const entries = await readdir(path, { withFileTypes: true });
  // A member's directory has its Raft log in a folder named `log-N`.
  const names = entries.filter((entry) => !entry.isDirectory()).map(({ name }) => name);
  const prefixes = prefixesOf(names);
  const directory = await realpath(path);
  if (prefixes.includes("")) return { directory, prefix: "" };
  if (prefixes.length === 1) return { directory, prefix: prefixes[0]! };
  if (prefixes.length > 1) {
    const patterns = prefixes.map((prefix) => pathOf({ directory, prefix }));
    throw new Error(`it has the files of several clusters: name one of ${patterns.join(", ")}`);
  }
  if (entries.some(({ name }) => name === "data")) return await findSource(join(path, "data"));
  throw new Error("it has no log-N or snapshot-N files of a store");
}

function prefixesOf(names: readonly string[]): readonly string[] {
  const matches = names.map((name) => STORE_FILE.exec(name));
  return [...new Set(matches.flatMap((match) => match && !match[2] ? match[1] ?? "" : []))].sort();
}
