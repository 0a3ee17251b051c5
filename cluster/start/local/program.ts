/**
 * Identifies the running program, and the private directory in which its copies meet.
 *
 * @module
 */
import { lstat, mkdir, realpath } from "node:fs/promises";
import { createRequire } from "node:module";
import { isAbsolute } from "node:path";
import { isGranted } from "../../../kit/environment.ts";
import { isPrivate, privateDirectoryPath } from "../../../kit/files/private_directory.ts";
import { nodeCrypto } from "../../../kit/node_crypto.ts";

/** A program on this machine. */
export interface Program {
  /** Equal for processes with the same working directory, entry file and cluster name. */
  readonly id: string;
  /** Equal for processes with the same working directory and cluster name. */
  readonly project: string;
  readonly entryFile: string;
  /** Shared by all programs of this user, and closed to other users. */
  readonly directory: string;
  /** Equal for processes with the same `directory`. */
  readonly placeId: string;
}

/** @throws {Error} When copies cannot meet. The message completes "copies do not meet, as …". */
export async function identifyProgram(clusterName: string): Promise<Program> {
  const directory = privateDirectoryPath();
  if (directory === undefined || !isGranted({ name: "write" })) {
    throw new Error("Deno lacks --allow-read, --allow-write, --allow-env or --allow-sys=uid");
  }
  const [workingDirectory, entry] = [await realpath("."), await entryFile()];
  await ensurePrivate(directory);
  return {
    id: idOf([workingDirectory, entry, clusterName]),
    project: idOf([workingDirectory, clusterName]),
    entryFile: entry,
    directory,
    placeId: idOf([await realpath(directory)]).slice(0, 8),
  };
}

/** A short hash of some strings. */
export function idOf(parts: readonly string[]): string {
  return nodeCrypto().createHash("sha256").update(JSON.stringify(parts)).digest("hex").slice(0, 16);
}

async function entryFile(): Promise<string> {
  const { argv: [, started = ""], env } = globalThis.process;
  // In fork mode, pm2 starts every program through one file of its own.
  const entry = /ProcessContainer\w*\.js$/.test(started) ? env.pm_exec_path ?? "" : started;
  try {
    // Node also runs `app` for `app.js`, and a directory for its main file.
    if (isAbsolute(entry)) return await realpath(createRequire(entry).resolve(entry));
  } catch {
    // The REPL, standard input and --eval have no file.
  }
  if (isCompiled(entry)) return await realpath(globalThis.process.execPath);
  throw new Error("the program has no entry file");
}

/** Whether the entry file is embedded in a single executable of Bun, Deno or Node. */
function isCompiled(entry: string): boolean {
  if ("Bun" in globalThis) return /^(\/\$bunfs|[A-Z]:[\\/]~BUN)[\\/]/.test(entry);
  const { Deno } = globalThis as { Deno?: { build: { standalone?: boolean } } };
  if (Deno !== undefined) return Deno.build.standalone === true;
  return globalThis.process.getBuiltinModule("node:sea")?.isSea() === true;
}

/** Creates the directory if it is missing. @throws {Error} When another user could write to it. */
export async function ensurePrivate(directory: string, variable: string = "TMPDIR"): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  if (isPrivate(await lstat(directory))) return;
  throw new Error(`${directory} is not private to this user: remove it, or set ${variable}`);
}
