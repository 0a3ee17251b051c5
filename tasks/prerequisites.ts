/**
 * The programs and privileges that a check needs. If one is missing, it says so and exits with 2.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, resolve } from "node:path";
import process from "node:process";
import { usage } from "./usage.ts";

/** The flags of `unshare` that give a command its own network, mounts and processes, all of which end with it. */
export const UNSHARE: readonly string[] = [
  "--net",
  "--pid",
  "--fork",
  "--kill-child",
  "--mount-proc",
];

/** Exits unless {@link UNSHARE} works. */
export function requireNamespaces(action: string): void {
  if (spawnSync("unshare", [...UNSHARE, "true"]).status === 0) return;
  usage(`Cannot ${action} as this process may not create namespaces, which needs root on Linux`);
}

/** Exits unless all programs are on `PATH`. */
export function requirePrograms(action: string, names: readonly string[], remedy: string): void {
  const folders = (process.env.PATH ?? "").split(delimiter);
  const missing = names.filter((name) => !folders.some((one) => existsSync(resolve(one, name))));
  if (missing.length > 0) usage(`Cannot ${action} as PATH lacks ${missing.join(", ")}: ${remedy}`);
}
