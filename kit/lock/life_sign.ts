/**
 * A file by which others see whether the process that made it still lives, without its number: the system itself ends the sign with the
 * process, however that ends.
 *
 * `socket`: a Unix socket that the process listens on; it takes connections, also while the process is stopped or busy, and refuses them
 * once the process is gone. `file`: a lock on the file, taken through SQLite, which all three runtimes have built in. It stands in where
 * there can be no socket: paths of more than 103 bytes, file systems without sockets, and those that several machines have open, where a
 * socket answers on one of them only. On Deno it comes first, as it needs no `--allow-net`, and as the children of a process there go on
 * listening when it is gone. What it does not bear is that the same process opens and closes the file in another way: POSIX then drops
 * the lock.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { chmod, rm, stat, statfs } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { dirname, resolve } from "node:path";
import process from "node:process";

/** How a process shows that it lives. */
export type LifeSignKind = "socket" | "file";

const kinds: readonly LifeSignKind[] = "Deno" in globalThis
  ? ["file", "socket"]
  : ["socket", "file"];

/** What a process shows while it lives. */
export interface LifeSign {
  /** How. */
  readonly kind: LifeSignKind;
  /** Ends it, and removes the file. */
  end(): Promise<void>;
}

/** Most bytes of a socket's path on every system, its end included: 104. */
const MAX_SOCKET_PATH_BYTES = 103;

/** File systems that several machines may have open, by Linux's numbers: NFS, SMB, FUSE, 9P, Ceph, Lustre, GPFS, OCFS2, GFS2, BeeGFS. */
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
 * Shows at `path`, where there must be no file, that this process lives.
 *
 * @param path A function gives each kind a path of its own.
 * @returns `undefined` where neither way is open.
 */
export async function showLife(
  path: string | ((kind: LifeSignKind) => string),
): Promise<LifeSign | undefined> {
  for (const kind of kinds) {
    const whole = resolve(typeof path === "string" ? path : path(kind));
    try {
      const end = await (kind === "socket" ? listenOn(whole) : lockFile(whole));
      await chmod(whole, 0o666).catch(() => {}); // others may ask, whoever they are
      return {
        kind,
        end: async () => {
          await end();
          await rm(whole, { force: true });
        },
      };
    } catch {
      await rm(whole, { force: true }).catch(() => {}); // what is left of the attempt
    }
  }
  return undefined;
}

/**
 * Whether the process that shows its life at `path` lives.
 *
 * @throws {Error} It cannot be told; the error says why.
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
  // Where that is not told, the disk is taken for the machine's own.
  const type = await statfs(dirname(path)).then((found) => found.type >>> 0, () => 0);
  if (SHARED_FILE_SYSTEMS.has(type)) throw new Error("other machines could not see it");
  const server = await new Promise<Server>((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.on("error", reject);
    // In a worker of `node:cluster` the first process would listen in its place, were it not exclusive.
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
      else if (error.code === "EAGAIN") resolve(true); // so many ask that it has no place for more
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

/** Loaded only where it is needed: it takes memory, and some versions of Node warn of it. */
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
