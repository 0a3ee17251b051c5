/**
 * Identifies the version of the sources, also in a checkout without git.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { rootFolder } from "./runtimes.ts";

/** The names in `.gitignore`, hidden folders, and the seeds that the release check records. */
const GENERATED =
  /^(\.(?!ci$).*|node_modules|dist|coverage|peer|llms\.txt|bug_seeds\.json|.*\.log)$/;

/** A hash of the source files, including uncommitted changes. `code` is everything but Markdown. */
export function sourceDigest(only?: "code" | "markdown", root: string = rootFolder): string {
  const hash = createHash("sha256");
  const add = (folder: string): void => {
    const entries = readdirSync(root + folder, { withFileTypes: true })
      .filter(({ name }) => !GENERATED.test(name)).sort((a, b) => a.name < b.name ? -1 : 1);
    for (const entry of entries) {
      const path = folder + entry.name;
      const kind = path.endsWith(".md") ? "markdown" : "code";
      if (entry.isDirectory()) add(`${path}/`);
      else if (entry.isFile() && kind === (only ?? kind)) {
        hash.update(`\0${path}\0`).update(readFileSync(root + path));
      }
    }
  };
  add("");
  return hash.digest("hex").slice(0, 12);
}

/** The commit, with a hash of the files if they differ from it or there is none. */
export function revision(): string {
  const git = (...args: string[]) =>
    String(spawnSync("git", args, { cwd: rootFolder }).stdout ?? "").trim();
  const commit = existsSync(`${rootFolder}.git`) ? git("rev-parse", "--short=8", "HEAD") : "";
  return commit !== "" && git("status", "--porcelain") === ""
    ? commit
    : `${commit}+${sourceDigest()}`;
}

/** A seed below 2³⁰ from a hexadecimal hash, which leaves room for ranges below 2³². */
export function seedOf(hash: string): number {
  return parseInt(hash.slice(0, 8), 16) >>> 2;
}

/** Derives a seed from the commit, so that a rerun uses the same one. */
export function commitSeed(): number {
  const { status, stdout } = spawnSync("git", ["rev-parse", "HEAD"], { cwd: rootFolder });
  if (status === 0 && existsSync(`${rootFolder}.git`)) return seedOf(String(stdout));
  console.log("The checkout has no commit, so the seeds derive from a hash of its files.");
  return seedOf(sourceDigest());
}

/** Takes `count` items at even distances. Each item is in the sample of some seeds. */
export function rotatingSample<T>(items: readonly T[], count: number, seed: number): T[] {
  const length = Math.min(count, items.length);
  return Array.from(
    { length },
    (_, i) => items[(seed + Math.floor(i * items.length / length)) % items.length]!,
  );
}
