/** The kinds of files in a member's directory, and the ways to damage them. @module */
import { assert } from "@std/assert";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Prng } from "../../../kit/pure/prng.ts";

/** Paths within the directory. */
const FILES = {
  "member.json": /^member\.json$/,
  "member.json.copy": /^member\.json\.copy$/,
  "state.json": /^state\.json$/,
  "raft-log": /^log-\d+\/wal-[^/]+\.log$/,
  "raft-snapshot": /^log-\d+\/snap\/[^/]+\.snap$/,
  "data-log": /^data\/log-\d+$/,
  "data-snapshot": /^data\/snapshot-\d+$/,
};
const FOLDERS = { "raft-folder": /^log-\d+$/, "data-folder": /^data$/, "directory": /^$/ };

const FILE_DAMAGES = ["lost-end", "zeroed-end", "flipped-bit", "missing", "older"] as const;
const FOLDER_DAMAGES = ["empty", "older"] as const;

export type Target = keyof typeof FILES | keyof typeof FOLDERS;

/** One damage to one kind of file or folder. */
export interface Harm {
  readonly target: Target;
  readonly damage: (typeof FILE_DAMAGES | typeof FOLDER_DAMAGES)[number];
}

/** Each kind of file or folder, with each damage that it can have. */
export const HARMS: readonly Harm[] = [
  ...Object.keys(FILES).flatMap((target) => FILE_DAMAGES.map((damage) => ({ target, damage }))),
  ...Object.keys(FOLDERS).flatMap((target) => FOLDER_DAMAGES.map((damage) => ({ target, damage }))),
] as Harm[];

/** The paths of a target within a member's directory, the newest last. */
export function pathsOf(dir: string, target: Target): readonly string[] {
  return ["", ...readdirSync(dir, { recursive: true, encoding: "utf8" })]
    .filter((path) => ({ ...FILES, ...FOLDERS })[target].test(path))
    .sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

/**
 * Damages a stopped member's directory, and says where.
 *
 * @param olderDir An earlier copy of that directory.
 */
export function harm(
  dir: string,
  olderDir: string,
  { target, damage }: Harm,
  random: Prng,
): string {
  const paths = pathsOf(dir, target);
  assert(paths.length > 0, `${dir} has no ${target}`);
  const [name, path] = [paths.at(-1) || ".", join(dir, paths.at(-1)!)];
  if (damage === "older") {
    const older = pathsOf(olderDir, target);
    assert(older.length > 0, `${olderDir} has no ${target}`);
    for (const one of paths) rmSync(join(dir, one), { recursive: true });
    for (const one of older) cpSync(join(olderDir, one), join(dir, one), { recursive: true });
    return name;
  }
  if (damage === "missing" || damage === "empty") {
    rmSync(path, { recursive: true });
    if (damage === "empty") mkdirSync(path);
    return name;
  }
  const bytes = readFileSync(path);
  // Logs are allocated ahead with zeros. A short loss is as likely as a long one.
  const length = bytes.findLastIndex((byte) => byte !== 0) + 1;
  const at = length - Math.ceil(length / 256 ** random());
  if (damage === "zeroed-end") bytes.fill(0, at);
  if (damage === "flipped-bit") bytes[at]! ^= 1 << Math.floor(8 * random());
  writeFileSync(path, damage === "lost-end" ? bytes.subarray(0, at) : bytes);
  return `${name} at byte ${at} of ${length}`;
}
