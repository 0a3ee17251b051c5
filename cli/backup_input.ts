/**
 * The source of a restore. It is verified to its end before the cluster is contacted, so input that
 * can be read only once is copied to a temporary file.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { type FileHandle, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { readBackup, type ReadChunk } from "../cluster/member/backup/format.ts";
import { gunzipIfNeeded } from "../cluster/member/backup/gzip.ts";
import { Failure } from "./failure.ts";
import { releaseInput } from "./terminal.ts";

/** A verified backup. */
export interface BackupInput {
  readonly read: ReadChunk;
  close(): Promise<void>;
}

const CHUNK_BYTES = 64 * 1024;

/** @param path `-` is standard input. @throws {Failure} When it is unreadable, or not an intact backup. */
export async function openInput(path: string): Promise<BackupInput> {
  const isStdin = path === "-" || path === "/dev/stdin";
  let source: FileHandle | undefined;
  let copy: FileHandle | undefined;
  const close = async () => void await Promise.all([source?.close(), copy?.close()]);
  try {
    source = isStdin ? undefined : await open(path, "r");
    if (source !== undefined && (await source.stat()).isFile()) await verify(readerOf(source, 0));
    else {
      const read = source === undefined ? stdinReader() : readerOf(source, null);
      copy = await temporaryFile().catch(cannotCopy);
      await verify(copying(read, copy));
    }
    return { read: readerOf(copy ?? source!, 0), close };
  } catch (error) {
    await close();
    if (error instanceof Failure) throw error;
    throw new Failure("usage", `${isStdin ? "standard input" : path}: ${(error as Error).message}`);
  } finally {
    if (isStdin) releaseInput();
  }
}

async function verify(read: ReadChunk): Promise<void> {
  for await (const _ of readBackup(gunzipIfNeeded(read)));
}

/** @param position `null` for a pipe. */
function readerOf(file: FileHandle, position: number | null): ReadChunk {
  return async () => {
    const bytes = new Uint8Array(CHUNK_BYTES);
    const { bytesRead } = await file.read(bytes, 0, bytes.length, position);
    if (position !== null) position += bytesRead;
    return bytesRead === 0 ? undefined : bytes.subarray(0, bytesRead);
  };
}

function stdinReader(): ReadChunk {
  if (process.stdin.isTTY) throw new Error("it is a terminal: pipe a backup in, or name a file");
  const chunks = process.stdin[Symbol.asyncIterator]();
  return async () => (await chunks.next()).value;
}

function copying(read: ReadChunk, copy: FileHandle): ReadChunk {
  return async () => {
    const bytes = await read();
    if (bytes !== undefined) await copy.writeFile(bytes).catch(cannotCopy);
    return bytes;
  };
}

/** It is unlinked at once, so no data remains however the process ends. */
async function temporaryFile(): Promise<FileHandle> {
  const path = join(tmpdir(), `ck-restore-${randomUUID()}`);
  const file = await open(path, "wx+", 0o600);
  await rm(path);
  return file;
}

function cannotCopy({ message }: Error): never {
  throw new Failure(
    "failed",
    `cannot buffer the piped backup in ${tmpdir()} (${message}): set TMPDIR, or name a regular file`,
  );
}
