/**
 * The file system operations that storage needs. Tests substitute a disk that fails.
 *
 * @module
 */

/** An open file. */
export interface OpenFile {
  /** The file size in bytes. */
  sizeBytes(): Promise<number>;
  /**
   * Reads into `buffer` from `offset`. @returns The bytes read, which are fewer only at the end of
   * the file.
   */
  read(buffer: Uint8Array, offset: number): Promise<number>;
  /**
   * Writes all of `bytes` at `offset`, extending the file as needed. Do not modify the bytes until
   * it resolves.
   */
  write(bytes: Uint8Array, offset: number): Promise<void>;
  /** Makes bytes and size durable. */
  sync(): Promise<void>;
  /** Closes the file. */
  close(): Promise<void>;
  /** Synchronous {@link OpenFile.write}. It is used only if `syncInline` exists too. */
  writeInline?(bytes: Uint8Array, offset: number): void;
  /** Synchronous {@link OpenFile.sync}. */
  syncInline?(): void;
}

/**
 * The mode of an opened file. `read` and `write` (read-write) need an existing file. `create`
 * creates or truncates one for reading and writing. `exclusive` creates one, and fails with
 * `EEXIST` if it exists.
 */
export type OpenMode = "read" | "write" | "create" | "exclusive";

/**
 * Files and directories. A failure rejects with a POSIX error `code` (`ENOSPC`, `ENOENT`, `EIO`,
 * …).
 */
export interface FileSystem {
  /** Creates a directory and its parents, unless they exist. */
  makeDirectory(path: string): Promise<void>;
  /** Lists a directory, in no particular order. */
  list(directory: string): Promise<readonly string[]>;
  /** Opens a file. */
  open(path: string, mode: OpenMode): Promise<OpenFile>;
  /** Renames a file atomically, replacing any existing target. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>;
  /** Makes the names in a directory durable. */
  syncDirectory(path: string): Promise<void>;
}

/** Reads a whole file. */
export async function readWhole(files: FileSystem, path: string): Promise<Uint8Array> {
  const file = await files.open(path, "read");
  try {
    const bytes = new Uint8Array(await file.sizeBytes());
    return bytes.subarray(0, await file.read(bytes, 0));
  } finally {
    await file.close();
  }
}

/** The length of a file. */
export async function fileLength(files: FileSystem, path: string): Promise<number> {
  const file = await files.open(path, "read");
  try {
    return await file.sizeBytes();
  } finally {
    await file.close();
  }
}

/** Reads a whole file. Returns `undefined` if it does not exist. */
export async function readIfPresent(
  files: FileSystem,
  path: string,
): Promise<Uint8Array | undefined> {
  try {
    return await readWhole(files, path);
  } catch (error) {
    if (errorCode(error) === "ENOENT") return undefined;
    throw error;
  }
}

/**
 * Replaces a file atomically: writes and syncs a temporary file, renames it, and syncs the
 * directory.
 */
export async function writeAtomically(
  files: FileSystem,
  directory: string,
  { name, bytes }: { readonly name: string; readonly bytes: Uint8Array },
): Promise<void> {
  const temporary = `${directory}/${name}.tmp`;
  const file = await files.open(temporary, "create");
  try {
    await file.write(bytes, 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await files.rename(temporary, `${directory}/${name}`);
  await files.syncDirectory(directory);
}

/** The `code` of a system error. */
export function errorCode(error: unknown): string | undefined {
  const code = (error as { readonly code?: unknown } | undefined)?.code;
  return typeof code === "string" ? code : undefined;
}
