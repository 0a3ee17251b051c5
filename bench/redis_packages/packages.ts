/**
 * The packages of the Redis versions of the benchmarks. They are installed only in this folder, and loaded
 * without types.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

export const requirePeer: NodeJS.Require = createRequire(import.meta.url);

/** Installs them, unless they are there. */
export function installPeers(): void {
  const cwd = fileURLToPath(new URL(".", import.meta.url));
  if (existsSync(`${cwd}node_modules/.package-lock.json`)) return;
  const flags = ["--no-package-lock", "--ignore-scripts", "--no-audit", "--no-fund"];
  execFileSync("npm", ["install", ...flags], { cwd, stdio: "inherit" });
}
