/**
 * Frees the space of `aside/damaged-data` on a full disk. A folder is deleted only if all of it can
 * be read by now, as after a passing fault of the disk, and the leaders have each of its writes.
 *
 * @module
 */
import type { Aside } from "../../coordination/storage/aside.ts";
import type { FileSystem } from "../../../kit/files/file_system.ts";
import type { Logger } from "../../../kit/logger.ts";
import type { Write } from "../core/change.ts";
import type { WalRecord } from "../core/replica/records.ts";
import type { Replica } from "../core/replica/replica.ts";
import {
  findFork,
  hasCommit,
  type LeaderHistory,
  settlesChange,
} from "../core/replication/timelines.ts";
import { journalFiles } from "../wal/folder.ts";
import { replayReadOnly } from "../wal/read_only.ts";
import type { DataPlane } from "./data_plane.ts";
import { Replicas } from "./replicas.ts";

/** Stands for the writes of a change, since a comparison needs only to know that it has some. */
const SOME_WRITES: readonly Write[] = [["s\0", null]];

/** The running member with which a folder is compared. */
export type FolderJudge = Pick<DataPlane, "assignments" | "histories" | "replicas">;

/** Options of {@link DamagedFolders}. */
export interface DamagedFoldersOptions {
  readonly aside: Aside;
  readonly files: FileSystem;
  readonly logger: Logger;
  readonly judge: () => FolderJudge;
}

/** Deletes those folders of damaged data files that are proved to hold nothing of their own. */
export class DamagedFolders {
  readonly #options: DamagedFoldersOptions;
  /** Each folder is read once, and kept without its entries. `undefined`: it is not readable. */
  #logs = new Map<string, Replicas | undefined>();
  #running: Promise<void> | undefined;

  constructor(options: DamagedFoldersOptions) {
    this.#options = options;
  }

  /** Tries once, unless an attempt is in progress. A fault of the disk ends the attempt. */
  free(): Promise<void> {
    return this.#running ??= this.#free()
      .catch((error) => this.#options.logger.debug("damaged files were not compared", { error }))
      .finally(() => this.#running = undefined);
  }

  async #free(): Promise<void> {
    const { aside, files, logger, judge } = this.#options;
    const known = this.#logs;
    this.#logs = new Map();
    for (const directory of await aside.damagedData()) {
      const found = known.has(directory) ? known.get(directory) : await readLogs(files, directory);
      this.#logs.set(directory, found);
      if (found === undefined || !await areHeld(found, judge())) continue;
      await aside.delete(directory, await journalFiles({ files, directory }), {
        reason: "compared",
      });
      logger.warn(`${directory} is deleted for space, as the cluster has all of its writes`);
    }
  }
}

/** Whether a leader's history has all that a replica may have acknowledged. */
function isInHistory(replica: Replica, history: LeaderHistory): boolean {
  const { lastWrite, log } = replica;
  const fork = findFork(replica, history);
  return hasCommit(fork, lastWrite) &&
    log.after(log.commitIndex, Infinity).every((change) =>
      change.writes.length === 0 || settlesChange(fork, change)
    );
}

async function readLogs(files: FileSystem, directory: string): Promise<Replicas | undefined> {
  const found = new Replicas();
  const damage = await replayReadOnly({ files, directory, prefix: "" }, (record) => {
    found.apply(withoutEntries(record));
  });
  return damage === undefined ? found : undefined;
}

function withoutEntries(record: WalRecord): WalRecord {
  if (typeof record[0] !== "number") return record;
  const [partition, step] = record;
  if (step[0] === "entries") return [partition, ["entries", [], []]];
  if (step[0] !== "change" || step[1][3].length === 0) return record;
  const [position, epoch, timeMs] = step[1];
  return [partition, ["change", [position, epoch, timeMs, SOME_WRITES, null]]];
}

async function areHeld(found: Replicas, judge: FolderJudge): Promise<boolean> {
  const { assignments, histories, replicas } = judge;
  const complete = [...found.all].filter(([, { replica }]) => replica.isComplete);
  const isCurrent = () =>
    found.lineage === replicas.lineage &&
    complete.every(([partition, { storedSince }]) =>
      assignments.state.partitions[partition]?.storeGeneration === storedSince
    );
  if (!isCurrent()) return false;
  const answers = await histories.ask(complete.map(([partition]) => partition));
  return isCurrent() && complete.every(([partition, { replica }]) => {
    const history = answers.get(partition);
    return history !== undefined && isInHistory(replica, history);
  });
}
