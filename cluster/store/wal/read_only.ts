/**
 * Replays a journal without changing its files.
 *
 * @module
 */
import { errorCode, type FileSystem } from "../../../kit/files/file_system.ts";
import type { WalRecord } from "../core/replica/records.ts";
import { DamagedFileError, type Folder, recover } from "./folder.ts";

/** The files of a journal whose names have a prefix, which may be empty. */
export interface PrefixedFolder extends Folder {
  readonly prefix: string;
}

/** The file at which a replay stopped. */
export interface Damage {
  readonly path: string;
  /** Continues a sentence that begins with the path. */
  readonly how: string;
  /** Whether the replay ended within a snapshot, whose last replica then lacks entries. */
  readonly isInSnapshot: boolean;
}

/**
 * Replays every record up to the first damage, and returns that.
 *
 * @throws {Error} When a file cannot be opened, or is of a later format.
 */
export async function replayReadOnly(
  folder: PrefixedFolder,
  apply: (record: WalRecord) => void,
): Promise<Damage | undefined> {
  const { directory, prefix } = folder;
  let opened = "";
  const damage = (name: string, how: string): Damage => ({
    path: `${directory}/${prefix}${name}`,
    how,
    isInSnapshot: name.startsWith("snapshot-"),
  });
  try {
    await recover({ directory, files: readOnly(folder, (name) => opened = name) }, (record) => {
      try {
        apply(record);
      } catch (error) {
        const how = `has a record that contradicts the earlier ones (${(error as Error).message})`;
        throw new DamagedFileError(directory, opened, how);
      }
    });
    return undefined;
  } catch (error) {
    if (error instanceof DamagedFileError) return damage(error.file, error.how);
    if (errorCode(error) === "EIO" && opened !== "") return damage(opened, "is unreadable (EIO)");
    throw error;
  }
}

/** Shows the files without their prefix, and ignores the repairs that a recovery makes. */
function readOnly(
  { files, directory, prefix }: PrefixedFolder,
  onOpen: (name: string) => void,
): FileSystem {
  const ignore = () => Promise.resolve();
  return {
    list: async () =>
      (await files.list(directory)).filter((name) => name.startsWith(prefix))
        .map((name) => name.slice(prefix.length)),
    async open(path) {
      const name = path.slice(directory.length + 1);
      onOpen(name);
      const file = await files.open(`${directory}/${prefix}${name}`, "read");
      return {
        sizeBytes: () => file.sizeBytes(),
        read: (buffer, offset) => file.read(buffer, offset),
        close: () => file.close(),
        write: ignore,
        sync: ignore,
      };
    },
    makeDirectory: ignore,
    rename: ignore,
    remove: ignore,
    syncDirectory: ignore,
  };
}
