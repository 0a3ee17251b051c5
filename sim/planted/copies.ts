/**
 * Reusable copies of the sources. Runtimes cache transpiled modules by path and content, so in a
 * reused copy they transpile only the files that differ.
 *
 * @module
 */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import process from "node:process";

const OWNER_FILE = /^(.+)\.owner-(\d+)$/;

/**
 * Reserves a folder in `pool` until this process ends. No process gets the same one twice, since it
 * keeps the modules that it has imported, and may import more at any time.
 */
export function reserveFolder(pool: string): string {
  const suffix = `.owner-${process.pid}`;
  mkdirSync(pool, { recursive: true });
  for (const file of readdirSync(pool).sort()) {
    const [, name, pid] = OWNER_FILE.exec(file) ?? [];
    if (name === undefined || !hasEnded(Number(pid))) continue;
    try {
      renameSync(join(pool, file), join(pool, name + suffix));
      return join(pool, name);
    } catch {
      // Another process or thread has taken it first.
    }
  }
  const folder = mkdtempSync(join(pool, "copy-"));
  writeFileSync(folder + suffix, "");
  return folder;
}

/** The paths of all files under a folder, relative to it. */
export function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => relative(folder, join(parentPath, name)));
}

/** Makes a folder contain exactly these files, by relative path. */
export function restoreFolder(folder: string, files: ReadonlyMap<string, Uint8Array>): void {
  for (const path of filesIn(folder)) if (!files.has(path)) rmSync(join(folder, path));
  for (const [path, content] of files) {
    const file = join(folder, path);
    if (existsSync(file) && readFileSync(file).equals(content)) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
  }
}

function hasEnded(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return (error as { code?: string }).code === "ESRCH";
  }
}
