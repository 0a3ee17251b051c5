import { lockDirectory } from "../../kit/lock/directory_lock.ts";
import { nodeFileSystem as files } from "../../kit/files/node_file_system.ts";
import { Journal, type JournalOptions } from "./journal.ts";

/** Opens a journal on the real file system. @throws {Error} When another process has locked it, or it is damaged. */
export async function openJournal(
  directory: string,
  options: Omit<JournalOptions, "files" | "directory">,
): Promise<{ readonly journal: Journal; readonly lock: AsyncDisposable }> {
  await files.makeDirectory(directory);
  const lock = await lockDirectory(directory);
  try {
    return { journal: await Journal.open({ ...options, files, directory }), lock };
  } catch (error) {
    await lock.close();
    throw error;
  }
}
