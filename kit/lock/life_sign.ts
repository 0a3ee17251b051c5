/**
 * A liveness marker: a file that shows whether its process is running, without a process id. The
 * kernel invalidates it on any exit.
 *
 * `socket` is a Unix socket that the process listens on. It accepts connections even while the
 * process is stopped or busy, and refuses them after an exit. `file` is a file lock taken through
 * SQLite, which all three runtimes include. It is the fallback for paths above 103 bytes, file
 * systems without sockets, and shared file systems, where a socket works on one machine only. Deno
 * prefers it, because it needs no `--allow-net`, and because child processes there keep a dead
 * parent's socket open. The owner must not otherwise open and close that file, since POSIX then
 * drops the lock.
 *
 * @module
 */
import { Buffer } from "node:buffer";
// A named import of `statfs` would fail on Deno 2.5 before the check of its version.
import fs, { chmod, rm, stat } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { dirname, resolve } from "node:path";
import process from "node:process";

/** The mechanism of a liveness marker. */
export type LifeSignKind = "socket" | "file";

const kinds: readonly LifeSignKind[] = "Deno" in globalThis
  ? ["file", "socket"]
  : ["socket", "file"];

/** The liveness marker of this process. */
export interface LifeSign {
  /** Its mechanism. */
  readonly kind: LifeSignKind;
  /** Ends it, and removes the file. */
  end(): Promise<void>;
}

/** The portable limit of a socket path is 104 bytes, including the terminator. */
const MAX_SOCKET_PATH_BYTES = 103;

/**
 * Linux's magic numbers of shared file systems: NFS, SMB, FUSE, 9P, Ceph, Lustre, GPFS, OCFS2,
 * GFS2, BeeGFS.
 */
const SHARED_FILE_SYSTEMS: ReadonlySet<number> = new Set([
  0x6969,
  0x517b,
  0xff534d42,
  0xfe534d42,
  0x65735546,
  0x01021997,
  0x00c36400,
  0x0bd00bd0,
  0x47504653,
  0x7461636f,
  0x01161970,
  0x19830326,
]);

/**
 * Creates this process's marker at `path`, which must not exist.
 *
 * @param path A function gives each kind a path of its own.
 * @returns `undefined` if neither mechanism is available.
 */
export async function showLife(
  path: string | ((kind: LifeSignKind) => string),
): Promise<LifeSign | undefined> {
  for (const kind of kinds) {
    const whole = resolve(typeof path === "string" ? path : path(kind));
    try {
      const end = await (kind === "socket" ? listenOn(whole) : lockFile(whole));
      await chmod(whole, 0o666).catch(() => {}); // processes of any user may check it
      return {
        kind,
        end: async () => {
          await end();
          await rm(whole, { force: true });
        },
      };
    } catch {
      await rm(whole, { force: true }).catch(() => {}); // clean up the failed attempt
    }
  }
  return undefined;
}

/**
 * Whether the process that created the marker at `path` is running.
 *
 * @throws {Error} When that cannot be determined.
 */
export async function isAlive(kind: LifeSignKind, path: string): Promise<boolean> {
  const whole = resolve(path);
  try {
    return await (kind === "socket" ? isListenedOn(whole) : isLocked(whole));
  } catch (error) {
    if (await isMissing(whole)) return false;
    throw error;
  }
}

async function listenOn(path: string): Promise<() => Promise<void>> {
  if (Buffer.byteLength(path) > MAX_SOCKET_PATH_BYTES) throw new Error("the path is too long");
  // A file system of unknown type is assumed to be local.
  const type = await fs.statfs(dirname(path)).then((found) => found.type >>> 0, () => 0);
  if (SHARED_FILE_SYSTEMS.has(type)) throw new Error("other machines could not see it");
  const server = await new Promise<Server>((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.on("error", reject);
    // Without `exclusive`, the primary of `node:cluster` would listen on a worker's behalf.
    server.listen({ path, exclusive: true }, () => resolve(server));
    server.unref();
  });
  const end = () => new Promise<void>((resolve) => server.close(() => resolve()));
  if (await isListenedOn(path)) return end;
  await end();
  throw new Error("the file system has no sockets");
}

function isListenedOn(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect({ path });
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", (error: Error & { readonly code?: string }) => {
      if (error.code === "ECONNREFUSED") resolve(false);
      else if (error.code === "EAGAIN") resolve(true); // its backlog is full
      else reject(error);
    });
  });
}

function lockFile(path: string): () => void {
  const held = database(path, false);
  try {
    held.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
  } catch (error) {
    held.close();
    throw error;
  }
  return () => held.close();
}

function isLocked(path: string): boolean {
  const asked = database(path, true);
  try {
    asked.exec("PRAGMA busy_timeout = 0; SELECT name FROM sqlite_master"); // Deno would wait for five seconds
    return false;
  } catch (error) {
    if (error instanceof Error && error.message.includes("database is locked")) return true;
    throw error;
  } finally {
    asked.close();
  }
}

/** Loaded lazily, since it takes memory. */
function database(path: string, readOnly: boolean) {
  const sqlite = process.getBuiltinModule("node:sqlite");
  if (sqlite === undefined) throw new Error("this runtime has no SQLite");
  return new sqlite.DatabaseSync(path, { readOnly });
}

async function isMissing(path: string): Promise<boolean> {
  try {
    await stat(path);
    return false;
  } catch (error) {
    return (error as { readonly code?: unknown }).code === "ENOENT";
  }
}
