/**
 * A member's directory: `member.json`, the Raft log's folder, and a human-readable `state.json`.
 *
 * @module
 */
import { type DirectoryLock, lockDirectory } from "../../kit/lock/directory_lock.ts";
import { FileLogStore, type FileLogStoreOptions, FileSnapshotStore } from "../../raft/mod.ts";
import { type FileSystem, readIfPresent, writeAtomically } from "../../kit/files/file_system.ts";
import { nodeFileSystem } from "../../kit/files/node_file_system.ts";
import { IDENTITY, STATE } from "../codec.ts";
import type { State } from "../core/state.ts";
import { SupersededError } from "../faults.ts";
import type { MemberIdentity, MemberStorage, RaftStores } from "./member_storage.ts";
import { MAX_PROTOCOL } from "../core/levels.ts";

/** What `member.json` holds. */
interface MemberFile extends MemberIdentity {
  /** The highest protocol level that this directory was used with. */
  readonly format: number;
  /** The folder of the log, and the cluster and name that it was made for. */
  readonly log?: { readonly folder: string; readonly cluster: string; readonly nodeId: string };
}

const FILE = "member.json";
/** A member that stops for a successor writes this file. An operator deletes it, or renames it to {@link REJOIN_FILE}. */
const SUPERSEDED_FILE = "superseded";
const REJOIN_FILE = "rejoin";
/** It only shortens the next start, so it may be lost, stale or damaged. */
const CLOSED_FILE = "closed";

/** Options of {@link DiskStorage}. */
export interface DiskStorageOptions {
  /** A directory for this member only. Created if missing. */
  readonly directory: string;
  readonly name: string;
  readonly clusterName: string;
  /** @default {the machine's own} */
  readonly files?: FileSystem;
  /** Options of the Raft log, for a simulation. Its `processes` also decide who holds the directory's lock. */
  readonly log?: Omit<FileLogStoreOptions, "directory" | "cluster" | "nodeId" | "files">;
}

/** Member storage in a directory. */
export class DiskStorage implements MemberStorage {
  readonly durable = true;
  mayRejoin: boolean = false;
  closedProcessId: string | undefined;
  readonly #options: DiskStorageOptions;
  readonly #files: FileSystem;
  #lock: DirectoryLock | undefined;
  #file: MemberFile | undefined;
  #format = 1;
  /** Serializes the writes of `member.json`. */
  #writing: Promise<void> = Promise.resolve();

  constructor(options: DiskStorageOptions) {
    this.#options = options;
    this.#files = options.files ?? nodeFileSystem;
  }

  async open(): Promise<MemberIdentity | undefined> {
    const { directory, name, clusterName } = this.#options;
    await this.#files.makeDirectory(directory);
    const processes = this.#options.log?.processes;
    this.#lock = await lockDirectory(
      directory,
      this.#files === nodeFileSystem ? {} : { files: this.#files, ...processes && { processes } },
    );
    try {
      await this.#readMarkers();
      const bytes = await readIfPresent(this.#files, `${directory}/${FILE}`);
      if (bytes === undefined) return undefined;
      const file = read(bytes, `${directory}/${FILE}`);
      if (file.name !== name || file.clusterName !== clusterName) {
        throw new Error(
          `Cannot use ${directory} as it must be this member's: it belongs to ${file.name} of the cluster '${file.clusterName}'`,
        );
      }
      this.#format = file.format ?? 1;
      this.#file = file;
      return file;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  async save(identity: MemberIdentity): Promise<void> {
    const log = this.#file?.log;
    await this.#write({ ...identity, ...(log !== undefined && { log }) });
  }

  async markSuperseded(cause: string): Promise<void> {
    const bytes = new TextEncoder().encode(`${cause}\n`);
    await writeAtomically(this.#files, this.#options.directory, { name: SUPERSEDED_FILE, bytes });
  }

  async markClosed(processId: string): Promise<void> {
    const bytes = new TextEncoder().encode(processId);
    await writeAtomically(this.#files, this.#options.directory, { name: CLOSED_FILE, bytes });
  }

  async requireLevel(level: number): Promise<void> {
    if (level <= this.#format) return;
    this.#format = level;
    await this.#write();
  }

  async fresh(identity: MemberIdentity): Promise<RaftStores> {
    const { directory } = this.#options;
    const before = this.#file?.log;
    const { cluster = "", raftId: nodeId = "" } = identity;
    // The number increases, so that the remains of an abandoned folder are never read as a log.
    const folder = `log-${Number(before?.folder.slice(4) ?? 0) + 1}`;
    await this.#removeAll(`${directory}/${folder}`);
    await this.#write({ ...identity, log: { folder, cluster, nodeId } });
    if (before !== undefined) {
      await this.#removeAll(`${directory}/${before.folder}`).catch(() => {});
    }
    return this.reopen();
  }

  async dumpState(state: State): Promise<void> {
    const bytes = new TextEncoder().encode(`${JSON.stringify(STATE.encode(state), null, 2)}\n`);
    await writeAtomically(this.#files, this.#options.directory, { name: "state.json", bytes });
  }

  reopen(): RaftStores {
    const { folder, cluster, nodeId } = this.#file!.log!;
    const directory = `${this.#options.directory}/${folder}`;
    const files = this.#files;
    return {
      log: new FileLogStore({ ...this.#options.log, directory, cluster, nodeId, files }),
      snapshots: new FileSnapshotStore({ directory: `${directory}/snap`, files }),
    };
  }

  async close(): Promise<void> {
    await this.#writing;
    const lock = this.#lock;
    this.#lock = undefined;
    await lock?.close();
  }

  async #readMarkers(): Promise<void> {
    const { directory } = this.#options;
    const cause = await readIfPresent(this.#files, `${directory}/${SUPERSEDED_FILE}`);
    if (cause !== undefined) throw new SupersededError(new TextDecoder().decode(cause).trim());
    this.mayRejoin = await readIfPresent(this.#files, `${directory}/${REJOIN_FILE}`) !== undefined;
    const closed = await readIfPresent(this.#files, `${directory}/${CLOSED_FILE}`).catch(() => {});
    this.closedProcessId = closed ? new TextDecoder().decode(closed) : undefined;
  }

  /** It precedes the new identity, since a file that outlived a crash would retire the member again. */
  async #endRejoin(): Promise<void> {
    const { directory } = this.#options;
    this.mayRejoin = false;
    await this.#files.remove(`${directory}/${REJOIN_FILE}`);
    await this.#files.syncDirectory(directory);
  }

  /** Without `content`, rewrites the existing file in the current format. */
  #write(content?: Omit<MemberFile, "format">): Promise<void> {
    const written = this.#writing.then(async () => {
      const latest = content ?? this.#file;
      if (latest === undefined) return;
      if (content !== undefined && this.mayRejoin) await this.#endRejoin();
      const file = { ...latest, format: this.#format };
      const bytes = new TextEncoder().encode(`${JSON.stringify(IDENTITY.encode(file), null, 2)}\n`);
      await writeAtomically(this.#files, this.#options.directory, { name: FILE, bytes });
      this.#file = file;
    });
    this.#writing = written.catch(() => {});
    return written;
  }

  /** Removes the files of a log that is not needed any more. */
  async #removeAll(folder: string): Promise<void> {
    for (const at of [`${folder}/snap`, folder]) {
      const names = await this.#files.list(at).catch(() => []);
      for (const name of names) await this.#files.remove(`${at}/${name}`).catch(() => {});
    }
  }
}

function read(bytes: Uint8Array, path: string): MemberFile {
  let file: Partial<MemberFile> | undefined;
  try {
    file = IDENTITY.decode(JSON.parse(new TextDecoder().decode(bytes)));
  } catch {
    // Reported below.
  }
  if (file?.format !== undefined && !(file.format >= 1 && file.format <= MAX_PROTOCOL)) {
    throw new Error(
      `Cannot read ${path} as its format must be at most ${MAX_PROTOCOL}: current value is ${file.format}, of a later version`,
    );
  }
  if (typeof file?.incarnation !== "number" || typeof file.name !== "string") {
    throw new Error(
      `Cannot read ${path} as it is damaged: delete the directory to start a new cluster`,
    );
  }
  return file as MemberFile;
}
