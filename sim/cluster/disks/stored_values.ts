import { filesOn } from "../../../raft/wal/_harness_files.ts";
import type { WalRecord } from "../../../cluster/store/core/records.ts";
import { recover } from "../../../cluster/store/wal/folder.ts";
import type { SimDisk } from "../../disk/disk.ts";

const JOURNAL_FILE = /\/(log|snapshot)-\d+$/;
/** The form of all values that the clients write. */
const VALUE = /<\d+>/g;

/** The values that a replay of a disk's journals yields, including those under `aside/`. */
export async function storedValues(disk: SimDisk): Promise<readonly string[]> {
  const journals = disk.names.filter((path) => JOURNAL_FILE.test(path))
    .map((path) => path.replace(JOURNAL_FILE, ""));
  const values: string[] = [];
  for (const directory of new Set(journals)) {
    const replicas = new Map<number, string[]>();
    // A replay writes to its files. Those that were set aside for damage yield their intact part.
    await recover({ files: filesOn(disk.fork()), directory }, (record) => apply(replicas, record))
      .catch(() => {});
    values.push(...[...replicas.values()].flat());
  }
  return values;
}

/** A value of a dropped replica does not count, although its bytes remain until a compaction. */
function apply(replicas: Map<number, string[]>, record: WalRecord): void {
  if (record[0] === "cluster") replicas.clear();
  else if (record[0] === "make" || record[0] === "drop") replicas.set(record[1], []);
  else if (typeof record[0] === "number") {
    if (record[1][0] === "begin") replicas.set(record[0], []);
    replicas.get(record[0])?.push(...JSON.stringify(record[1]).match(VALUE) ?? []);
  }
}
