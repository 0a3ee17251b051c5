/**
 * The files in which unconfigured copies keep their data between a clean stop and the next start.
 * Each change is a rename, so no lock is needed:
 *
 * `PROGRAM.saving-PORT` → `PROGRAM.backup` → `PROGRAM.loading-PORT` → `PROGRAM.loaded`
 *
 * `PROGRAM.stopping-PORT` marks a copy that stops with all others. A port names the file's owner,
 * and another copy takes over or removes the files of one that no longer runs.
 * `PROGRAM.exited-PROCESS` marks a copy that has ended without waiting for the save. It outlasts the
 * copy's hold on its port, so it has the session's process id instead. `PROGRAM.parts-PROCESS` is a
 * directory with that copy's replicas: for each partition, the largest token and the backup's frames.
 *
 * `PROGRAM` is `ID_PLACE`. Copies with another `TMPDIR` are another cluster, and have another place.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import {
  closeSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { type FileHandle, open, rename, rm, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { isAbsolute, join } from "node:path";
import { systemClock } from "../../../kit/clock.ts";
import { errorCode } from "../../../kit/files/file_system.ts";
import type { Logger } from "../../../kit/logger.ts";
import { splitHostPort } from "../../../kit/pure/ip.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
import { StoppedError } from "../../../kit/stopped_error.ts";
import { backendOf } from "../../coordination/coordination.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { BackupPart } from "../../member/backup/backup.ts";
import type { MemberRuntime } from "../../member/member_runtime.ts";
import type { ResolvedOptions } from "../../member/resolved_options.ts";
import type { BackupFile, Draft } from "../../member/shutdown/final_backup.ts";
import { ensurePrivate } from "./program.ts";
import { isTestRun } from "./test_run.ts";

const POLL_MS = 25;
/** After this time, no copy still lists a session that another has seen end. */
const MARK_KEPT_MS = 60_000;
const CHUNK_BYTES = 256 * 1024;
const TOKEN_BYTES = 8;
const REMOVE = { force: true, recursive: true } as const;

/** The running copies of a program. */
export interface Copies {
  readonly programId: string;
  /** Identifies the directory in which they meet. */
  readonly placeId: string;
  runningPorts(): Promise<readonly number[]>;
}

/** The user's directory for state. Unlike the temporary one, it survives a reboot. */
function stateDirectory(): string {
  const { XDG_STATE_HOME = "", LOCALAPPDATA = "" } = globalThis.process.env;
  const base = [XDG_STATE_HOME, LOCALAPPDATA].find((path) => isAbsolute(path));
  return join(base ?? join(homedir(), ".local", "state"), "ck-cluster");
}

/**
 * Prepares the access of an unconfigured copy that is to keep its data. If that is impossible, the
 * log says so, and the copy runs without.
 *
 * @param copies Or why copies do not find each other.
 * @throws {Error} When it is impossible, but there is saved data.
 */
export async function openSavedData(
  copies: Copies | string,
  port: number,
  { coordination, logger }: ResolvedOptions,
  signal: AbortSignal | undefined,
): Promise<SavedData | undefined> {
  const { isMemoryChosen, hasConsensus = true } = backendOf(coordination)!;
  if (isMemoryChosen || !hasConsensus || isTestRun()) return undefined;
  let saved: SavedData | undefined;
  try {
    if (typeof copies === "string") throw new Error(copies);
    saved = new SavedData(stateDirectory(), copies, port, logger);
    await saved.prepare(signal);
    return saved;
  } catch (error) {
    signal?.throwIfAborted();
    // It would otherwise come back at a later start, in place of newer data.
    if (saved?.isPending) throw saved.loadError(error);
    logger.warn(
      `the data will end with the last copy (${
        wordOf(error)
      }): set CK_DIR to a directory to keep it, or to false`,
    );
  }
}

/** One copy's access to its program's saved data. */
export class SavedData implements BackupFile {
  isLoading: boolean = true;
  readonly #directory: string;
  readonly #copies: Copies;
  readonly #logger: Logger;
  readonly #port: number;
  #isStopping = false;
  /** The files that {@link revokeExit} removes. */
  readonly #exitFiles = new Set<string>();

  constructor(directory: string, copies: Copies, port: number, logger: Logger) {
    this.#port = port;
    this.#directory = directory;
    this.#copies = copies;
    this.#logger = logger;
  }

  /**
   * Waits for copies that are stopping together. This copy must not be registered yet.
   *
   * @throws {Error} When the directory cannot be written to, or is not private.
   */
  async prepare(signal: AbortSignal | undefined): Promise<void> {
    await ensurePrivate(this.#directory, "XDG_STATE_HOME");
    // A home can be a repository. A full disk must not prevent the load.
    await writeFile(join(this.#directory, ".gitignore"), "*\n").catch((error) => {
      if (!["ENOSPC", "EDQUOT"].includes(errorCode(error) ?? "")) throw error;
    });
    await this.#awaitStop(signal);
    if ((await this.#copies.runningPorts()).length === 0) await this.#adoptBackup();
  }

  /** Takes the backup of another place if this one has none, since some shells change `TMPDIR` each time. */
  async #adoptBackup(): Promise<void> {
    const files = this.#filesOfAllPlaces();
    if (files.some((file) => file.place === this.#copies.placeId && isPending(file))) return;
    const path = newestOf(files.flatMap(({ kind, path }) => kind === "backup" ? path : []));
    if (path !== undefined) await take(path, this.#path("backup"));
  }

  async #awaitStop(signal: AbortSignal | undefined): Promise<void> {
    for (;; await pause(systemClock(), POLL_MS)) {
      signal?.throwIfAborted();
      const marks = this.#files().filter(({ kind }) => !/^(backup|loading|loaded)$/.test(kind));
      if (marks.length === 0) return;
      const running = await this.#copies.runningPorts();
      const owned = marks.filter((mark) => !isOfExit(mark) || running.length === 0);
      if (owned.length === 0) return;
      if (owned.some(({ port }) => running.includes(port))) continue;
      // A copy that has just closed has removed its own.
      const left = this.#files().filter(({ path }) => owned.some((one) => one.path === path));
      if (left.length > 0 && running.length === 0 && !this.isPending) {
        this.#logger.error(
          "the last stop was cut short before its data was saved, so this cluster starts empty: await close() and give it time, or set CK_DIR to keep the data on disk",
        );
      }
      for (const { path } of left) await rm(path, REMOVE);
    }
  }

  get isPending(): boolean {
    return this.#pending() !== undefined;
  }

  async load(runtime: MemberRuntime, signal: AbortSignal | undefined): Promise<void> {
    const loading = this.#path(`loading-${this.#port}`);
    for (let file; (file = this.#pending()); await pause(systemClock(), POLL_MS)) {
      signal?.throwIfAborted();
      if (runtime.driver.isClosed) throw new StoppedError("start");
      if (file.port !== this.#port && (await this.#copies.runningPorts()).includes(file.port)) {
        continue;
      }
      if (!await take(file.path, loading)) continue;
      await this.#restore(runtime, loading, file.kind === "loading", signal);
      break;
    }
    this.isLoading = false;
  }

  announceStop(): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    try {
      writeFileSync(this.#path(`stopping-${this.#port}`), "", { mode: 0o600 });
    } catch {
      // The save fails for the same cause, and reports it.
    }
  }

  leavePart(processId: string, partition: number, { token, frames }: BackupPart): void {
    const directory = this.#path(`parts-${processId}`), draft = join(directory, "draft");
    this.#exitFiles.add(directory);
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const bytes = Buffer.concat([new Uint8Array(TOKEN_BYTES), frames]);
    bytes.writeDoubleBE(token);
    writeFileSync(draft, bytes, { mode: 0o600 });
    renameSync(draft, join(directory, String(partition)));
  }

  partOf(processIds: readonly string[], partition: number): (() => BackupPart) | undefined {
    const path = newestOf(processIds.map((id) => join(this.#path(`parts-${id}`), `${partition}`)));
    return path === undefined ? undefined : () => {
      const bytes = readFileSync(path);
      return { token: bytes.readDoubleBE(), frames: bytes.subarray(TOKEN_BYTES) };
    };
  }

  markExit(processId: string, processIds: readonly string[]): readonly string[] {
    const own = this.#path(`exited-${processId}`);
    writeFileSync(own, "", { mode: 0o600 });
    this.#exitFiles.add(own);
    const files = this.#files().filter(isOfExit);
    for (const { path, owner } of files) {
      const sinceMs = changedMs(path) ?? Infinity;
      if (!processIds.includes(owner) && Date.now() - sinceMs > MARK_KEPT_MS) rmSync(path, REMOVE);
    }
    return processIds.filter((id) =>
      files.some(({ kind, owner }) => kind === "exited" && owner === id)
    );
  }

  revokeExit(): void {
    if (this.#exitFiles.size === 0) return;
    for (const path of [...this.#exitFiles, this.#path(`stopping-${this.#port}`)]) {
      rmSync(path, REMOVE);
    }
    this.#exitFiles.clear();
    this.#isStopping = false;
  }

  begin(): Draft {
    const path = this.#path(`saving-${this.#port}`);
    rmSync(path, { force: true }); // an exit has interrupted its writer
    let file: number | undefined = openSync(path, "wx", 0o600);
    const close = (): void => {
      if (file !== undefined) closeSync(file);
      file = undefined;
    };
    return {
      write: (bytes) => writeFileSync(file!, bytes),
      commit: () => {
        fsyncSync(file!);
        close();
        renameSync(path, this.#path("backup"));
        if (this.#exitFiles.size > 0) this.#exitFiles.add(this.#path("backup"));
        this.#logger.info("saved the data for the next start", { file: this.#path("backup") });
      },
      discard() {
        close();
        rmSync(path, { force: true });
      },
    };
  }

  async hasOtherCopy(addrs: readonly string[]): Promise<boolean> {
    const known = addrs.map((addr) => splitHostPort(addr)?.port);
    const running = await this.#copies.runningPorts().catch(() => []);
    return running.some((port) => !known.includes(port));
  }

  /** Lets waiting copies start. This copy must no longer be registered, and still hold its port. */
  async close(): Promise<void> {
    if (this.#isStopping) await rm(this.#path(`stopping-${this.#port}`), { force: true });
  }

  /** The error of a start whose saved data does not load. */
  loadError(cause: unknown): Error {
    const message = `Cannot start as the data of the last stop does not load (${
      wordOf(cause)
    }): correct that, or move ${this.#path("backup")} away to start without it`;
    return cause instanceof ClusterError
      ? new ClusterError(cause.reason, message, { cause })
      : new Error(message, { cause });
  }

  async #restore(
    { backups, logger }: MemberRuntime,
    path: string,
    isResumed: boolean,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const backup = this.#path("backup");
    let opened: FileHandle | undefined;
    try {
      const file = opened = await open(path);
      const ageS = Math.max(0, Math.round((Date.now() - (await file.stat()).mtimeMs) / 1_000));
      logger.warn(
        `loading the data that the last stop saved ${ageS} s ago in ${backup}; CK_DIR=false starts empty`,
      );
      await backups.load(async () => {
        const { buffer, bytesRead } = await file.read(new Uint8Array(CHUNK_BYTES), 0, CHUNK_BYTES);
        return bytesRead === 0 ? undefined : buffer.subarray(0, bytesRead);
      }, { signal });
      await file.close();
    } catch (cause) {
      await opened?.close().catch(() => {}); // the load's error is the one to report
      const reason = cause instanceof ClusterError ? cause.reason : undefined;
      // No copy has served yet, so that is the data of a load which ended just before its copy did.
      if (!isResumed || reason !== "notEmpty") {
        await rename(path, backup);
        throw signal?.aborted || cause instanceof StoppedError ? cause : this.loadError(cause);
      }
    }
    await rename(path, this.#path("loaded"));
  }

  #pending(): SavedFile | undefined {
    return this.#files().find(isPending);
  }

  #files(): readonly SavedFile[] {
    return this.#filesOfAllPlaces().filter(({ place }) => place === this.#copies.placeId);
  }

  #filesOfAllPlaces(): readonly SavedFile[] {
    return namesIn(this.#directory).flatMap((name) => {
      const [, id, place = "", kind = "", owner = ""] =
        /^(\w+)_(\w+)\.([a-z]+)(?:-(.+))?$/.exec(name) ?? [];
      const path = join(this.#directory, name);
      return id === this.#copies.programId ? { path, place, kind, owner, port: Number(owner) } : [];
    });
  }

  #path(ending: string): string {
    const { programId, placeId } = this.#copies;
    return join(this.#directory, `${programId}_${placeId}.${ending}`);
  }
}

interface SavedFile {
  readonly place: string;
  readonly path: string;
  readonly kind: string;
  /** A port or a process id; empty if the file has none. */
  readonly owner: string;
  /** The owner as a number, which is no running copy's port unless it names one. */
  readonly port: number;
}

function isPending({ kind }: SavedFile): boolean {
  return kind === "backup" || kind === "loading";
}

function isOfExit({ kind }: SavedFile): boolean {
  return kind === "exited" || kind === "parts";
}

/** Renames a file. @returns `false` if another copy was first. */
function take(from: string, to: string): Promise<boolean> {
  return rename(from, to).then(() => true, (error) => {
    if (errorCode(error) === "ENOENT") return false;
    throw error;
  });
}

function changedMs(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs;
}

/** The file that changed last, among those that exist. */
function newestOf(paths: readonly string[]): string | undefined {
  return paths.map((path) => ({ path, atMs: changedMs(path) ?? 0 })).filter(({ atMs }) => atMs > 0)
    .sort((a, b) => b.atMs - a.atMs)[0]?.path;
}

/** A directory that was removed meanwhile fails the save, which reports it. */
function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}
