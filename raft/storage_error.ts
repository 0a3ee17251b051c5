/**
 * Storage errors. Each class has a literal `name` to branch on.
 *
 * @module
 */
import type { Index } from "./core/entry.ts";

export { type DirectoryHolder, DirectoryLockedError } from "../kit/lock/directory_locked_error.ts";

/** The location and extent of log corruption. */
export interface LogDamage {
  /** The corrupt file. */
  readonly file: string;
  /** The byte offset in the file. */
  readonly offset: number;
  /** First index that may be lost; 0 when unknown. */
  readonly firstIndex: Index;
  /** Last index that may be lost; 0 when unknown. */
  readonly lastIndex: Index;
  /** A description of the corruption. */
  readonly detail: string;
}

/**
 * Acknowledged data is lost or corrupt. The node must not start, because it could help elect a
 * leader that lacks committed entries. The files are unchanged.
 */
export class WalCorruptError extends Error implements LogDamage {
  /** The class name. */
  override readonly name = "WalCorruptError";
  /** The corrupt file. */
  readonly file: string;
  /** The byte offset in the file. */
  readonly offset: number;
  /** First index that may be lost; 0 when unknown. */
  readonly firstIndex: Index;
  /** Last index that may be lost; 0 when unknown. */
  readonly lastIndex: Index;
  /** A description of the corruption. */
  readonly detail: string;
  /** The action that an operator should take. */
  readonly remedy: string;

  /**
   * Creates the error.
   *
   * @param damage The location and extent of the corruption.
   */
  constructor(damage: LogDamage) {
    const remedy =
      "wipe the directory and join again under a new node id, or restore the directory from a copy that was taken after the node had last stopped";
    const { file, offset, firstIndex, lastIndex, detail } = damage;
    const place = offset === 0 ? file : `${file}:${offset}`;
    const lost = lastIndex < Math.max(firstIndex, 1)
      ? ""
      : `, indexes ${firstIndex} to ${lastIndex}`;
    super(`Log is damaged at ${place}${lost}: ${detail}. Remedy: ${remedy}`);
    this.file = file;
    this.offset = offset;
    this.firstIndex = firstIndex;
    this.lastIndex = lastIndex;
    this.detail = detail;
    this.remedy = remedy;
  }
}

/** POSIX codes for a full disk, an exceeded quota and an oversized file. */
const FULL: ReadonlySet<unknown> = new Set(["ENOSPC", "EDQUOT", "EFBIG"]);

/** Whether an error was caused by lack of space. */
export function isFull(error: unknown): boolean {
  return FULL.has((error as { readonly code?: unknown } | undefined)?.code);
}

/**
 * The store accepts no more writes after the I/O error in `cause`. Pending writes may or may not be
 * on disk.
 */
export class StoragePoisonedError extends Error {
  /** The class name. */
  override readonly name = "StoragePoisonedError";
  /** Whether the disk was full or a quota was exceeded. */
  readonly full: boolean;

  /**
   * Wraps the first I/O error.
   *
   * @param cause The underlying error.
   */
  constructor(cause: unknown) {
    super(
      `Storage has failed and accepts no more writes: ${
        cause instanceof Error ? cause.message : cause
      }`,
      { cause },
    );
    this.full = isFull(cause);
  }
}

/** The directory belongs to another node or cluster, or was written by a later format. Nothing was changed. */
export class ForeignStorageError extends Error {
  /** The class name. */
  override readonly name = "ForeignStorageError";
  /** The mismatched field. */
  readonly field: "nodeId" | "cluster" | "storageId" | "version";
  /** The stored value. */
  readonly found: string;
  /** The expected value. */
  readonly wanted: string;

  /**
   * Creates the error.
   *
   * @param directory The directory or file.
   * @param field The mismatched field.
   * @param values The stored and expected values.
   */
  constructor(
    directory: string,
    field: "nodeId" | "cluster" | "storageId" | "version",
    values: { readonly found: string; readonly wanted: string },
  ) {
    super(
      `Cannot open ${directory} as its ${field} must be ${values.wanted}: current value is ${values.found}`,
    );
    this.field = field;
    this.found = values.found;
    this.wanted = values.wanted;
  }
}

/** The directory cannot be created, read or written. `cause` is the system error. */
export class StorageUnusableError extends Error {
  /** The class name. */
  override readonly name = "StorageUnusableError";
  /** The directory. */
  readonly directory: string;
  /** The system's code: `EACCES`, `EROFS`, `ENOSPC`, `EDQUOT`, … */
  readonly code: string;

  /**
   * Creates the error.
   *
   * @param directory The directory.
   * @param cause The underlying error.
   */
  constructor(directory: string, cause: unknown) {
    const code = (cause as { readonly code?: unknown } | undefined)?.code;
    super(
      `Cannot use ${directory} for storage: ${cause instanceof Error ? cause.message : cause}`,
      { cause },
    );
    this.directory = directory;
    this.code = typeof code === "string" ? code : "";
  }
}

/** A snapshot failed verification. */
export class SnapshotCorruptError extends Error {
  /** The class name. */
  override readonly name = "SnapshotCorruptError";
  /** The snapshot ID. */
  readonly id: string;

  /**
   * Creates the error.
   *
   * @param id The snapshot ID.
   * @param detail A description of the corruption.
   */
  constructor(id: string, detail: string) {
    super(`Snapshot ${id} is damaged: ${detail}`);
    this.id = id;
  }
}
