/**
 * The file in which unconfigured copies share their generated secret.
 *
 * @module
 */
import { link, readFile, rename, rm, writeFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { errorCode } from "../../../kit/files/file_system.ts";

/** Running copies look for a missing file every two seconds. */
const RESTORE_TIMEOUT_MS = 10_000;
const POLL_MS = 100;

/** Stores a secret, unless the file has one. @returns The secret in the file. */
export async function storeSecret(path: string, secret: string): Promise<string> {
  const stored = await readSecret(path);
  if (stored) return stored;
  if (stored === "") await rm(path, { force: true }); // a power failure has left it empty
  // A link appears complete, and fails if another copy was first.
  const draft = `${path}.${crypto.randomUUID()}`;
  try {
    await writeFile(draft, `${secret}\n`, { mode: 0o600 });
    await link(draft, path);
    return secret;
  } catch (error) {
    const winner = errorCode(error) === "EEXIST" && await readSecret(path);
    if (winner) return winner;
    throw error;
  } finally {
    await rm(draft, { force: true });
  }
}

/** Replaces the file's secret in one step. */
export async function replaceSecret(path: string, secret: string): Promise<void> {
  const draft = `${path}.${crypto.randomUUID()}`;
  try {
    await writeFile(draft, `${secret}\n`, { mode: 0o600 });
    await rename(draft, path);
  } finally {
    await rm(draft, { force: true });
  }
}

/** Reads the secret of running copies. @throws {Error} When its file is gone, and none restores it. */
export async function awaitSecret(path: string, signal: AbortSignal | undefined): Promise<string> {
  for (let waitedMs = 0; waitedMs < RESTORE_TIMEOUT_MS; waitedMs += POLL_MS) {
    const stored = await readSecret(path);
    if (stored) return stored;
    await sleep(POLL_MS);
    signal?.throwIfAborted();
  }
  throw new Error(
    `Cannot join as ${path} is gone, and the running copies of this program have not restored it: resume them, or end them`,
  );
}

async function readSecret(path: string): Promise<string | undefined> {
  try {
    return (await readFile(path, "utf8")).replaceAll("\0", "").trim();
  } catch (error) {
    if (errorCode(error) === "ENOENT") return undefined;
    throw error;
  }
}
