/**
 * The destination of a backup. A regular file is replaced when the backup is complete and on the
 * disk. Standard output, pipes and devices are written directly.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { open, readlink, realpath, rename, stat } from "node:fs/promises";
import { constants } from "node:os";
import { basename, dirname, isAbsolute, join } from "node:path";
import process from "node:process";
import type { BackupProgress } from "../cluster/member/backup/types.ts";
import { errorCode } from "../kit/files/file_system.ts";
import { nodeFileSystem } from "../kit/files/node_file_system.ts";
import { wordOf } from "../kit/pure/words.ts";
import { Failure } from "./failure.ts";
import { stdoutUse } from "./terminal.ts";

/** An open destination. */
export interface BackupOutput {
  write(bytes: Uint8Array): void | Promise<void>;
  /** Called after the last write of a complete backup. */
  commit(): void | Promise<void>;
  /** Without a commit, a regular file keeps its previous content. */
  close(): void | Promise<void>;
}

const STDOUT = 1;
/** Names a file that the caller holds open, and would lose by a rename. */
const DESCRIPTOR_PATH = /^\/(dev|proc\/\w+)\/fd\/\d+$/;

/** @param path `-` is standard output. @throws {Failure} When it cannot be written. */
export async function openOutput(path: string): Promise<BackupOutput> {
  try {
    if (path === "-" || path === "/dev/stdout") return standardOutput();
    const found = await stat(path).catch((error) => {
      if (errorCode(error) !== "ENOENT") throw error;
    });
    if (found && isStdout(found)) return standardOutput();
    if (found?.isDirectory() || path.endsWith("/")) {
      throw new Error("it is a directory: name a file");
    }
    if (found && (!found.isFile() || DESCRIPTOR_PATH.test(path))) return await inPlace(path);
    return replacement(await followLinks(path));
  } catch (error) {
    throw new Failure("usage", `cannot write ${path}: ${(error as Error).message}`);
  }
}

/** Performs a write or a commit. @throws {Failure} When that fails. */
export async function writing(act: () => void | Promise<void>): Promise<void> {
  try {
    await act();
  } catch (error) {
    throw new Failure("failed", `cannot write the backup: ${wordOf(error)}`);
  }
}

/** The size of a backup, for a message. */
export function describeProgress({ entries, bytes }: BackupProgress): string {
  return `${entries.toLocaleString("en")} ${entries === 1 ? "entry" : "entries"}, ${
    (bytes / 1e6).toFixed(1)
  } MB`;
}

function statStdout(): fs.Stats | undefined {
  try {
    return fs.fstatSync(STDOUT);
  } catch {
    return undefined; // Deno on Windows throws for a pipe
  }
}

function isStdout({ dev, ino }: fs.Stats): boolean {
  const stdout = statStdout();
  return ino > 0 && stdout?.ino === ino && stdout.dev === dev;
}

function standardOutput(): BackupOutput {
  if (process.stdout.isTTY) {
    throw new Error("it is a terminal: redirect the output, or name a file");
  }
  stdoutUse.isBinary = true;
  if (statStdout()?.isFile()) {
    // For a file, `process.stdout` ignores the short write of a full disk.
    return {
      write: (bytes) => writeAll(STDOUT, bytes),
      commit: () => fs.fsyncSync(STDOUT),
      close() {},
    };
  }
  return {
    write: (bytes) =>
      new Promise((resolve, reject) => {
        process.stdout.write(bytes, (error) => error ? reject(error) : resolve());
      }),
    commit() {},
    close() {},
  };
}

async function inPlace(path: string): Promise<BackupOutput> {
  const file = await open(path, "w");
  return {
    async write(bytes) {
      for (let at = 0; at < bytes.length;) {
        at += (await file.write(bytes.subarray(at))).bytesWritten;
      }
    },
    async commit() {
      if ((await file.stat()).isFile()) await file.sync();
    },
    close: () => file.close(),
  };
}

function replacement(path: string): BackupOutput {
  // Not the process id, which is the same in each run of a container.
  const partial = `${path}.${randomBytes(4).toString("hex")}.partial`;
  const remove = () => fs.rmSync(partial, { force: true });
  const unsubscribe = beforeTermination(remove);
  let fd: number;
  try {
    fd = fs.openSync(partial, "wx", 0o600);
  } catch (error) {
    unsubscribe();
    throw error;
  }
  return {
    write: (bytes) => writeAll(fd, bytes),
    async commit() {
      fs.fsyncSync(fd);
      await rename(partial, path);
      await nodeFileSystem.syncDirectory(dirname(path));
    },
    close() {
      remove();
      unsubscribe();
      fs.closeSync(fd);
    },
  };
}

function writeAll(fd: number, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length;) at += fs.writeSync(fd, bytes.subarray(at));
}

/** Like `realpath`, but the file need not exist. The links must not form a cycle. */
async function followLinks(path: string): Promise<string> {
  const directory = await realpath(dirname(path));
  const target = await readlink(path).catch(() => undefined);
  if (target === undefined) return join(directory, basename(path));
  return followLinks(isAbsolute(target) ? target : `${directory}/${target}`);
}

/** On a signal, cleans up and exits as a shell reports that signal. Returns a function that unsubscribes. */
function beforeTermination(cleanUp: () => void): () => void {
  const signals = ["SIGINT", "SIGTERM", ...endsOnHangup() ? ["SIGHUP"] as const : []] as const;
  const subscriptions = signals.map((signal) => {
    const listener = () => {
      cleanUp();
      process.exit(128 + constants.signals[signal]);
    };
    process.on(signal, listener);
    return () => process.off(signal, listener);
  });
  return () => subscriptions.forEach((unsubscribe) => unsubscribe());
}

/** A listener for SIGHUP would undo `nohup`. */
function endsOnHangup(): boolean {
  try {
    return /^SigIgn:.*[02468ace]$/m.test(fs.readFileSync("/proc/self/status", "latin1"));
  } catch {
    return process.stderr.isTTY === true; // `nohup` would have redirected it
  }
}
