/**
 * An exclusive lock on a directory, across processes.
 *
 * A lock is never taken over, since it could change owners between a check and its removal. Each
 * contender creates a file whose name identifies it, and then lists the directory. Of two
 * contenders, the one that lists later sees the other's file in any interleaving, so at most one
 * acquires the lock. Any process may remove a dead owner's file at any time, because names are
 * never reused.
 *
 * An owner creates a liveness marker (`life_sign.ts`) before its lock file, which shows whether it
 * is still running.
 *
 * @module
 */
import { open, readdir, rm } from "node:fs/promises";
import { DirectoryLockedError } from "./directory_locked_error.ts";
import { hostOf, LivingOwners } from "./living_owners.ts";
import { type LockOwner, machineProcesses, type ProcessTable } from "./process_table.ts";

/** The file system operations that a lock needs. */
export interface LockFiles {
  /** Lists a directory, in no particular order. */
  list(directory: string): Promise<readonly string[]>;
  /** Creates an empty file, which must not exist. */
  open(path: string, mode: "exclusive"): Promise<{ close(): Promise<void> }>;
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>;
}

/** Options of {@link lockDirectory}. */
export interface DirectoryLockOptions {
  /** The file system. @default {the local one} */
  readonly files?: LockFiles;
  /**
   * Checks whether owners are running. @default {by liveness markers; with `files`, by process ids}
   */
  readonly processes?: ProcessTable;
}

/** An acquired lock on a directory. */
export interface DirectoryLock extends AsyncDisposable {
  /** Releases the lock. Any exit of the process releases it too. */
  close(): Promise<void>;
}

const machineFiles: LockFiles = {
  list: (directory) => readdir(directory),
  open: (path) => open(path, "wx"),
  remove: (path) => rm(path, { force: true }),
};

/** The number of times that the first contender checks whether the others have backed off. */
const MAX_CHECKS = 50;

/**
 * Locks an existing directory for this process.
 *
 * @example Usage
 * ```ts ignore
 * await using lock = await lockDirectory("/var/lib/app");
 * ```
 *
 * @throws {DirectoryLockedError} Another process holds it, or this one does.
 * @throws {TypeError} The process table's identity for this process is not a valid file name.
 * @throws {Error} The directory cannot be read or written; `code` is that of POSIX.
 */
export async function lockDirectory(
  directory: string,
  options: DirectoryLockOptions = {},
): Promise<DirectoryLock> {
  const { files = machineFiles } = options;
  // Liveness markers need a directory that other processes can see.
  const { processes = files === machineFiles ? new LivingOwners(directory) : machineProcesses } =
    options;
  const self = await processes.self();
  const path = `${directory}/${fileNameOf(self)}`;
  const close = async () => {
    await processes.forget?.(self);
    await files.remove(path);
  };
  try {
    // A name that other processes cannot parse would not exclude them.
    if (ownerOf(fileNameOf(self)) === undefined) {
      throw new TypeError(
        `Cannot lock a directory as its owner must be letters, digits and '-': current value is ${
          JSON.stringify(self)
        }`,
      );
    }
    const file = await files.open(path, "exclusive");
    await file.close();
    for (let looks = 1;; looks++) {
      const others = await livingOwners(files, directory, processes, self.nonce);
      const [other] = others;
      if (other === undefined) return { close, [Symbol.asyncDispose]: close };
      // Later contenders back off, unless one acquired the lock before this one arrived.
      const isFirst = others.every(({ nonce }) => self.nonce < nonce);
      if (!isFirst || looks === MAX_CHECKS) {
        throw new DirectoryLockedError(directory, other.pid, { host: hostOf(other) });
      }
      await processes.pause();
    }
  } catch (error) {
    await close().catch(() => {}); // the original error is more useful
    throw error;
  }
}

/** Lists the other live owners, and removes the files of dead ones. */
async function livingOwners(
  files: LockFiles,
  directory: string,
  processes: ProcessTable,
  ownNonce: string,
): Promise<LockOwner[]> {
  const living: LockOwner[] = [];
  for (const name of await files.list(directory)) {
    const owner = ownerOf(name);
    if (owner === undefined || owner.nonce === ownNonce) continue;
    if (await processes.runs(owner)) living.push(owner);
    else {
      await processes.forget?.(owner);
      await files.remove(`${directory}/${name}`);
    }
  }
  return living;
}

/** The owner is in the file's name, which appears atomically, unlike its content. */
function fileNameOf({ pid, began, boot, nonce }: LockOwner): string {
  return `lock.${pid}.${began}.${boot}.${nonce}`;
}

function ownerOf(name: string): LockOwner | undefined {
  const match = /^lock\.(\d+)\.([\w-]*)\.([\w-]*)\.([\w-]+)$/.exec(name);
  if (match === null) return undefined;
  const [, pid, began, boot, nonce] = match as unknown as readonly string[];
  return { pid: Number(pid), began: began!, boot: boot!, nonce: nonce! };
}
