import type { FileSystem } from "../../../kit/files/file_system.ts";
import { nodeFileSystem as files } from "../../../kit/files/node_file_system.ts";
import { lockDirectory } from "../../../kit/lock/directory_lock.ts";

/** Prepares a journal's folder on the real file system. @throws {Error} When another process has locked it. */
export async function lockFolder(
  directory: string,
): Promise<{ readonly files: FileSystem; readonly lock: AsyncDisposable }> {
  await files.makeDirectory(directory);
  return { files, lock: await lockDirectory(directory) };
}
