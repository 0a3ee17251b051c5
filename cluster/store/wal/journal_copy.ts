/**
 * Copies or moves the files of a journal into another folder, where they still form a journal.
 *
 * @module
 */
import { deleteDurable } from "../../coordination/core/deletion.ts";
import { errorCode, type FileSystem } from "../../../kit/files/file_system.ts";
import { type Folder, journalFiles } from "./folder.ts";

const STEP_BYTES = 4 * 1024 * 1024;

/**
 * Copies a journal to which nothing is appended meanwhile. After a failure it removes the unfinished
 * copy, which may have taken the space that the Raft log needs.
 *
 * @param progressed Called after each step.
 */
export async function copyJournal(from: Folder, to: string, progressed: () => void): Promise<void> {
  const { files, directory } = from;
  const copied = new Set<string>();
  // A compaction that is ending may replace the oldest files by a snapshot.
  for (let names = await journalFiles(from); names.length > 0;) {
    for (const name of names) {
      copied.add(name);
      try {
        await copyFile(files, `${directory}/${name}`, `${to}/${name}`, progressed);
      } catch (error) {
        if (errorCode(error) === "ENOENT") continue;
        const remove = () => [...copied].map((one) => files.remove(`${to}/${one}`));
        await Promise.allSettled(deleteDurable({ reason: "empty", entries: 0 }, remove));
        throw error;
      }
    }
    names = (await journalFiles(from)).filter((name) => !copied.has(name));
  }
}

/** Moves a damaged journal. In this order, what a crash leaves behind lacks its first file. */
export async function moveJournal(from: Folder, to: string): Promise<void> {
  const { files, directory } = from;
  for (const name of await journalFiles(from)) {
    await files.rename(`${directory}/${name}`, `${to}/${name}`);
  }
  await files.syncDirectory(directory);
}

async function copyFile(
  files: FileSystem,
  from: string,
  to: string,
  progressed: () => void,
): Promise<void> {
  const source = await files.open(from, "read");
  try {
    const sizeBytes = await source.sizeBytes();
    const target = await files.open(to, "create");
    try {
      for (let offset = 0; offset < sizeBytes; offset += STEP_BYTES) {
        const bytes = new Uint8Array(Math.min(STEP_BYTES, sizeBytes - offset));
        await source.read(bytes, offset);
        await target.write(bytes, offset);
        await target.sync();
        progressed();
      }
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}
