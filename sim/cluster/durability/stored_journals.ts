import { recover } from "../../../cluster/store/wal/folder.ts";
import { filesOn } from "../../../raft/wal/_harness_files.ts";
import type { SimDisk } from "../../disk/disk.ts";
import { JournalModel } from "./journal_model.ts";

const JOURNAL_FILE = /\/(log|snapshot)-\d+$/;

/** Whether a path is in the folder `aside` of a member's directory. */
export function isAside(path: string): boolean {
  return /(^|\/)aside\//.test(path);
}

/** Replays the journals of a disk as it is now, including those under `aside/`. */
export function storedJournals(
  disk: SimDisk,
  includes: (directory: string) => boolean = () => true,
): Promise<readonly JournalModel[]> {
  const directories = disk.names.filter((path) => JOURNAL_FILE.test(path))
    .map((path) => path.replace(JOURNAL_FILE, "")).filter(includes);
  if (directories.length === 0) return Promise.resolve([]);
  // A replay writes to its files.
  const files = filesOn(disk.fork());
  return Promise.all([...new Set(directories)].map(async (directory) => {
    const model = new JournalModel();
    // A damaged journal yields its intact part.
    await recover({ files, directory }, (record) => model.apply(record)).catch(() => {});
    return model;
  }));
}
