/**
 * A member's directory: `member.json`, the Raft log's folder, and a human-readable `state.json`.
 *
 * @module
 */
import { type DirectoryLock, lockDirectory } from "../../../kit/lock/directory_lock.ts";
import { FileLogStore, type FileLogStoreOptions, FileSnapshotStore } from "../../../raft/mod.ts";
import { type FileSystem, readIfPresent, writeAtomically } from "../../../kit/files/file_system.ts";
import { nodeFileSystem } from "../../../kit/files/node_file_system.ts";
import { STATE } from "../codec.ts";
import { deleteDurable, type Doubt, isProof, type Proof } from "../core/deletion.ts";
import type { State } from "../core/state.ts";
import { storesIndexOf } from "../core/versions.ts";
import { SupersededError } from "../faults.ts";
import { Aside, namesIn, removeFiles } from "./aside.ts";
import { decodeChecked, encodeChecked } from "./checked_json.ts";
import { type MemberFile, MemberFiles } from "./member_file.ts";
import type { MemberIdentity, MemberStorage, RaftStores, StateDump } from "./member_storage.ts";

const STATE_FILE = "state.json";
/** A member that stops for a successor writes this file. An operator deletes it, or renames it to {@link REJOIN_FILE}. */
const SUPERSEDED_FILE = "superseded";
const REJOIN_FILE = "rejoin";
/** It only shortens the next start, so it may be lost, stale or damaged. */
const CLOSED_FILE = "closed";
const UNKNOWN_LOG: Doubt = { doubt: "member.json does not say that this Raft log was replaced" };

/** Options of {@link DiskStorage}. */
export interface DiskStorageOptions {
  /** A directory for this member only. Created if missing. */
  readonly directory: string;
  readonly name: string;
  /** Whether the member takes any name that the directory records. */
  readonly isUnnamed?: boolean;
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
  readonly #memberFiles: MemberFiles;
  readonly #aside: Aside;
  #lock: DirectoryLock | undefined;
  #file: MemberFile | undefined;
  #format = 1;
  /** Serializes the writes of `member.json`. */
  #writing: Promise<void> = Promise.resolve();

  constructor(options: DiskStorageOptions) {
    this.#options = options;
    this.#files = options.files ?? nodeFileSystem;
    this.#memberFiles = new MemberFiles(this.#files, options.directory);
    this.#aside = new Aside(this.#files, `${options.directory}/aside`);
  }

  get repaired(): string | undefined {
    return this.#memberFiles.repaired;
  }

  async open(): Promise<MemberIdentity | undefined> {
    const { directory, name, isUnnamed, clusterName } = this.#options;
    await this.#files.makeDirectory(directory);
    const processes = this.#options.log?.processes;
    this.#lock = await lockDirectory(
      directory,
      this.#files === nodeFileSystem ? {} : { files: this.#files, ...processes && { processes } },
    );
    try {
      await this.#readMarkers();
      const file = await this.#memberFiles.read();
      if (file === undefined) return undefined;
      if ((file.name !== name && !isUnnamed) || file.clusterName !== clusterName) {
        throw new Error(
          `Cannot use ${directory} as it must be this member's: it belongs to ${file.name} of the cluster '${file.clusterName}'`,
        );
      }
      await this.#memberFiles.complete(file);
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

  markSuperseded(cause: string): Promise<void> {
    return this.#writeText(SUPERSEDED_FILE, `${cause}\n`);
  }

  markClosed(processId: string): Promise<void> {
    return this.#writeText(CLOSED_FILE, processId);
  }

  async requireLevel(level: number): Promise<void> {
    if (level <= this.#format) return;
    this.#format = level;
    await this.#write();
  }

  async retire(identity: MemberIdentity, verdict: Proof | Doubt): Promise<string | undefined> {
    const log = this.#file?.log;
    const proof = isProof(verdict) && { proof: verdict };
    await this.#write({ ...identity, ...(log !== undefined && { log: { ...log, ...proof } }) });
    return log === undefined ? undefined : await this.#discard(log.folder, verdict);
  }

  async retireDamaged(identity: MemberIdentity, why: string, proof: Proof): Promise<string> {
    const path = `${this.#options.directory}/${this.#file!.log!.folder}`;
    await this.save(identity);
    return await this.#aside.keepDamagedRaft(why, proof, (to) => this.#move(path, to));
  }

  async fresh(identity: MemberIdentity, verdict: Proof | Doubt = UNKNOWN_LOG): Promise<RaftStores> {
    const before = this.#file?.log;
    const { cluster = "", raftId: nodeId = "" } = identity;
    // The number increases, so that the remains of an abandoned folder are never read as a log.
    const folder = `log-${Number(before?.folder.slice(4) ?? 0) + 1}`;
    await this.#discard(folder, UNKNOWN_LOG);
    await this.#files.remove(`${this.#options.directory}/${STATE_FILE}`);
    await this.#write({ ...identity, log: { folder, cluster, nodeId } });
    if (before !== undefined) {
      await this.#discard(before.folder, before.proof ?? verdict).catch(() => {});
    }
    return this.reopen();
  }

  async dumpState(state: State): Promise<void> {
    const bytes = encodeChecked(STATE.encode(state) as object);
    await writeAtomically(this.#files, this.#options.directory, { name: STATE_FILE, bytes });
  }

  async lastDump(): Promise<StateDump | undefined> {
    const { directory } = this.#options;
    const bytes = await readIfPresent(this.#files, `${directory}/${STATE_FILE}`);
    const state = Object(STATE.decode(bytes && decodeChecked(bytes))) as State;
    const { cluster, version, baseVersion, members } = state;
    const index = version - baseVersion;
    if (!Number.isSafeInteger(index) || !Array.isArray(members)) return undefined;
    const logPath = `${directory}/${this.#file?.log?.folder}`;
    return {
      cluster,
      index,
      memberCount: members.length,
      storesIndex: storesIndexOf(state),
      logPath,
    };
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
    const cause = await this.#readText(SUPERSEDED_FILE);
    if (cause !== undefined) throw new SupersededError(cause.trim());
    this.mayRejoin = await this.#readText(REJOIN_FILE) !== undefined;
    this.closedProcessId = await this.#readText(CLOSED_FILE).catch(() => undefined);
  }

  async #readText(name: string): Promise<string | undefined> {
    const bytes = await readIfPresent(this.#files, `${this.#options.directory}/${name}`);
    return bytes && new TextDecoder().decode(bytes);
  }

  #writeText(name: string, text: string): Promise<void> {
    const bytes = new TextEncoder().encode(text);
    return writeAtomically(this.#files, this.#options.directory, { name, bytes });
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
      await this.#memberFiles.write(file);
      this.#file = file;
    });
    this.#writing = written.catch(() => {});
    return written;
  }

  /** Deletes a log on proof, and otherwise sets it aside. @returns Where it is kept, if it is. */
  async #discard(folder: string, verdict: Proof | Doubt): Promise<string | undefined> {
    const path = `${this.#options.directory}/${folder}`;
    if (isProof(verdict)) {
      return void await deleteDurable(verdict, async () => {
        for (const at of [`${path}/snap`, path]) await removeFiles(this.#files, at);
      });
    }
    if ((await this.#filesIn(path)).length === 0) return undefined;
    return await this.#aside.keep("raft", verdict.doubt, (to) => this.#move(path, to));
  }

  /** The paths of a log's segments and snapshots, below its folder. */
  async #filesIn(path: string): Promise<readonly string[]> {
    const snapshots = await namesIn(this.#files, `${path}/snap`);
    return [
      ...snapshots.map((name) => `snap/${name}`),
      ...(await namesIn(this.#files, path)).filter((name) => name !== "snap"),
    ];
  }

  async #move(path: string, to: string): Promise<void> {
    for (const name of await this.#filesIn(path)) {
      await this.#files.rename(`${path}/${name}`, `${to}/${name.replace("/", "-")}`);
    }
  }
}
