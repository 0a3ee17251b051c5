/**
 * The file system of `node:fs`, which all three runtimes provide.
 *
 * Writes and syncs use the thread pool through callbacks, which are cheaper than `FileHandle`
 * promises, or run inline if the store requests it (`inline_sync.ts`). The table shows latency,
 * then CPU time, for 328 bytes and one `fdatasync` to a preallocated file (six medians of 300, two
 * cores, ext4, real-time priority on a busy machine):
 *
 * ```txt
 *                            Node                     Bun                      Deno
 * in line                    75–157 µs,  31–84 µs     86–163 µs,  34–85 µs     109–160 µs,  62–95 µs
 * in line, O_DSYNC           77–149 µs,  33–89 µs     81–155 µs,  30–81 µs     108–154 µs,  44–74 µs
 * callbacks                  200–259 µs, 190–223 µs   241–279 µs, 257–302 µs   166–209 µs, 116–166 µs
 * write in line, then one    159–248 µs, 121–203 µs   163–213 µs, 151–171 µs   141–207 µs, 114–148 µs
 * ```
 *
 * O_DSYNC is no faster than two inline calls.
 *
 * @module
 */
import * as fs from "node:fs";
import { constants } from "node:os";
import { dirname, resolve } from "node:path";
import { errorCode, type FileSystem, type OpenFile, type OpenMode } from "./file_system.ts";

const flags: Readonly<Record<OpenMode, string>> = {
  read: "r",
  write: "r+",
  create: "w+",
  exclusive: "wx+",
};

/** The errors of systems that cannot open or sync a directory, such as Windows, SMB and some FUSE mounts. None reports lost data. */
const NO_DIRECTORY_SYNC: readonly string[] = [
  "EACCES",
  "EBADF",
  "EINVAL",
  "EISDIR",
  "ENOSYS",
  "ENOTSUP",
  "EOPNOTSUPP",
  "EPERM",
];

/**
 * Adds the POSIX code to an error for which the runtime has only a number. An exceeded quota, for
 * example, is `Unknown system error -122` on Node and `Disk quota exceeded (os error 122)` on Deno.
 */
export function withPosixCode(error: unknown): unknown {
  if (!(error instanceof Error) || /^E[A-Z0-9]+$/.test(errorCode(error) ?? "")) return error;
  const { errno } = error as { readonly errno?: number };
  const number = errno ?? Number(/\(os error (\d+)\)/.exec(error.message)?.[1]);
  const known = Object.entries(constants.errno).find(([, one]) => one === Math.abs(number));
  return known === undefined ? error : Object.assign(error, { code: known[0] });
}

/** Wraps a promise-based call of `node:fs`. */
async function promised<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw withPosixCode(error);
  }
}

/** Wraps a synchronous call. */
function inLine<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw withPosixCode(error);
  }
}

/** Calls back once, with an error or a value. */
function call<T>(begin: (done: (error: Error | null, value?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    begin((error, value) =>
      error === null || error === undefined ? resolve(value as T) : reject(withPosixCode(error))
    );
  });
}

class NodeFile implements OpenFile {
  readonly #fd: number;
  #open = true;

  constructor(fd: number) {
    this.#fd = fd;
  }

  async sizeBytes(): Promise<number> {
    return (await call<fs.Stats>((done) => fs.fstat(this.#fd, done))).size;
  }

  async read(buffer: Uint8Array, offset: number): Promise<number> {
    let count = 0;
    while (count < buffer.length) {
      const at = count;
      const got = await call<number>((done) =>
        fs.read(this.#fd, buffer, at, buffer.length - at, offset + at, done)
      );
      if (got === 0) break;
      count += got;
    }
    return count;
  }

  async write(bytes: Uint8Array, offset: number): Promise<void> {
    // A short write is legal. If the disk is full, the next write fails.
    for (let at = 0; at < bytes.length;) {
      at += await call<number>((done) =>
        fs.write(this.#fd, bytes, at, bytes.length - at, offset + at, done)
      );
    }
  }

  sync(): Promise<void> {
    return call((done) => fs.fdatasync(this.#fd, done));
  }

  writeInline(bytes: Uint8Array, offset: number): void {
    for (let at = 0; at < bytes.length;) {
      at += inLine(() => fs.writeSync(this.#fd, bytes, at, bytes.length - at, offset + at));
    }
  }

  syncInline(): void {
    inLine(() => fs.fdatasyncSync(this.#fd));
  }

  async close(): Promise<void> {
    if (!this.#open) return;
    this.#open = false;
    await call<void>((done) => fs.close(this.#fd, done));
  }
}

/** The local file system. */
export const nodeFileSystem: FileSystem = {
  async makeDirectory(path) {
    const topmost = await promised(fs.promises.mkdir(path, { recursive: true }));
    if (topmost === undefined) return;
    // A new directory is durable only once its parent is synced. Otherwise a power failure could
    // lose the whole log.
    for (let made = resolve(path);; made = dirname(made)) {
      await nodeFileSystem.syncDirectory(dirname(made));
      if (made === resolve(topmost) || made === dirname(made)) return;
    }
  },
  list: (directory) => promised(fs.promises.readdir(directory)),
  async open(path, mode) {
    return new NodeFile(await call<number>((done) => fs.open(path, flags[mode], 0o600, done)));
  },
  rename: (from, to) => promised(fs.promises.rename(from, to)),
  remove: (path) => promised(fs.promises.rm(path, { force: true })),
  async syncDirectory(path) {
    let fd: number | undefined;
    try {
      fd = await call<number>((done) => fs.open(path, "r", done));
      await call<void>((done) => fs.fsync(fd!, done));
    } catch (error) {
      if (!NO_DIRECTORY_SYNC.includes(errorCode(error) ?? "")) throw error;
    } finally {
      if (fd !== undefined) await call<void>((done) => fs.close(fd!, done));
    }
  },
};
