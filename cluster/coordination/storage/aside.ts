/**
 * The folder `aside` of a member's directory, which keeps files that the member no longer uses.
 *
 * - `data-N` and `raft-N` have no proof, so only an operator deletes them.
 * - `tail-N` has writes that may never have been committed. It stays too, but health ignores it.
 * - `damaged-raft` has one, and the next damage replaces it.
 * - `damaged-data`, `damaged-data-2` and so on stay, unless a full disk leads to their comparison.
 *
 * Each folder's `why.txt` is written last. A folder without it is unfinished, and is continued.
 *
 * @module
 */
import { errorCode, type FileSystem, writeAtomically } from "../../../kit/files/file_system.ts";
import { deleteDurable, type Proof } from "../core/deletion.ts";

/** The store's files, or the Raft log with its snapshots. */
export type AsideKind = "data" | "raft";

/** Puts files into a folder. */
type Fill = (folder: string) => Promise<void>;

const WHY_FILE = "why.txt";
const KEPT = /^(?:data|raft)-\d+$/;
const TAIL = /^tail-\d+$/;
const DAMAGED = /^damaged-(?:raft|data(?:-\d+)?)$/;
const DAMAGED_DATA = /^damaged-data(?:-\d+)?$/;

/** The files that one member has set aside. */
export class Aside {
  readonly #files: FileSystem;
  readonly #path: string;

  constructor(files: FileSystem, path: string) {
    this.#files = files;
    this.#path = path;
  }

  /** The folders that wait for an operator. */
  kept(): Promise<readonly string[]> {
    return this.#finished(KEPT);
  }

  async #finished(pattern: RegExp): Promise<readonly string[]> {
    const names = (await namesIn(this.#files, this.#path)).filter((name) => pattern.test(name));
    const finished: string[] = [];
    for (const folder of names.sort().map((name) => `${this.#path}/${name}`)) {
      if ((await namesIn(this.#files, folder)).includes(WHY_FILE)) finished.push(folder);
    }
    return finished;
  }

  /** The folders that hold damaged files. */
  damaged(): Promise<readonly string[]> {
    return this.#finished(DAMAGED);
  }

  /** Those of them that hold the store's files. */
  damagedData(): Promise<readonly string[]> {
    return this.#finished(DAMAGED_DATA);
  }

  /** Keeps files for which there is no proof. @returns Their folder. */
  async keep(kind: AsideKind | "tail", why: string, fill: Fill): Promise<string> {
    const taken = await this.#finished(kind === "tail" ? TAIL : KEPT);
    let number = 1;
    while (taken.includes(`${this.#path}/${kind}-${number}`)) number++;
    return await this.#fill(`${this.#path}/${kind}-${number}`, why, fill);
  }

  /** Keeps a damaged Raft log in place of the previous one. @returns Its folder. */
  async keepDamagedRaft(why: string, proof: Proof, fill: Fill): Promise<string> {
    const folder = `${this.#path}/damaged-raft`;
    await deleteDurable(proof, () => removeFiles(this.#files, folder));
    return await this.#fill(folder, why, fill);
  }

  /** Keeps damaged data files beside earlier ones, whose writes were never compared. @returns Their folder. */
  async keepDamagedData(why: string, fill: Fill): Promise<string> {
    const taken = await this.damagedData();
    const first = `${this.#path}/damaged-data`;
    let folder = first;
    for (let number = 2; taken.includes(folder); number++) folder = `${first}-${number}`;
    return await this.#fill(folder, why, fill);
  }

  /** Deletes the named files of a folder, the last first, and then its reason. */
  delete(folder: string, names: readonly string[], proof: Proof): Promise<void> {
    return deleteDurable(proof, async () => {
      for (const name of [WHY_FILE, ...names].reverse()) {
        await this.#files.remove(`${folder}/${name}`);
      }
    });
  }

  async #fill(folder: string, why: string, fill: Fill): Promise<string> {
    await this.#files.makeDirectory(folder);
    await fill(folder);
    await this.#files.syncDirectory(folder);
    const bytes = new TextEncoder().encode(`${why}\n`);
    await writeAtomically(this.#files, folder, { name: WHY_FILE, bytes });
    return folder;
  }
}

/** Lists a folder that may not exist. */
export async function namesIn(files: FileSystem, folder: string): Promise<readonly string[]> {
  try {
    return await files.list(folder);
  } catch (error) {
    if (errorCode(error) === "ENOENT" || errorCode(error) === "ENOTDIR") return [];
    throw error;
  }
}

/** Removes the files of a folder, and leaves its subfolders. */
export async function removeFiles(files: FileSystem, folder: string): Promise<void> {
  for (const name of await namesIn(files, folder)) {
    await files.remove(`${folder}/${name}`).catch(() => {});
  }
}
