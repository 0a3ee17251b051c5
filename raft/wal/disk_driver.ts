import type { FileSystem, OpenFile } from "../../kit/files/file_system.ts";
import { MAX_INLINE_BYTES } from "../../kit/files/inline_sync.ts";
import type { DiskJob, DiskStep } from "./core/step.ts";

/** Preallocation writes blocks of this size, so that no pool thread is blocked for long. */
const ZEROS = new Uint8Array(256 * 1024);

/**
 * Covers the active segment, its predecessor, the spare and one more. Older segments are sealed and
 * synced.
 */
const MAX_OPEN_FILES = 4;

/** Performs disk steps in one directory, keeping recently used files open. */
export class DiskDriver {
  readonly #files: FileSystem;
  readonly #directory: string;
  /** Open files, least recently used first. */
  readonly #open = new Map<string, OpenFile>();
  /** The number of `perform` calls in progress. */
  #performing = 0;

  /** @param directory An existing directory. */
  constructor(files: FileSystem, directory: string) {
    this.#files = files;
    this.#directory = directory;
  }

  /** Performs steps sequentially, stopping at the first failure. */
  async perform(steps: readonly DiskStep[]): Promise<void> {
    this.#performing++;
    try {
      for (const step of steps) {
        await this.#perform(step);
        // A concurrent call may be using any open file.
        if (this.#open.size > MAX_OPEN_FILES && this.#performing === 1) await this.#closeOldest();
      }
    } finally {
      this.#performing--;
    }
  }

  /**
   * Performs steps synchronously, provided that they only write and sync open files that support
   * it.
   *
   * @returns `false`, without performing any step, if they are ineligible.
   * @throws {Error} When a step fails. Later steps do not run.
   */
  performInline(steps: readonly DiskStep[]): boolean {
    for (const step of steps) {
      if (step.type !== "write" && step.type !== "sync") return false;
      const file = this.#open.get(step.file);
      if (file?.writeInline === undefined || file.syncInline === undefined) return false;
    }
    for (const step of steps) {
      if (step.type === "write") {
        this.#open.get(step.file)!.writeInline!(step.bytes, step.offset);
      } else if (step.type === "sync") this.#open.get(step.file)!.syncInline!();
    }
    return true;
  }

  /** Closes all files. */
  async close(): Promise<void> {
    for (const name of [...this.#open.keys()]) await this.#closeFile(name);
  }

  async #perform(step: DiskStep): Promise<void> {
    switch (step.type) {
      case "write":
        await (await this.#file(step.file)).write(step.bytes, step.offset);
        break;
      case "sync":
        await (await this.#file(step.file)).sync();
        break;
      case "create":
        await this.#create(step.file, step.sizeBytes);
        break;
      case "rename":
        await this.#rename(step.from, step.to);
        break;
      case "remove":
        await this.#closeFile(step.file);
        await this.#files.remove(this.#path(step.file));
        break;
      case "syncDirectory":
        await this.#files.syncDirectory(this.#directory);
        break;
      default:
        step satisfies never;
    }
  }

  async #closeOldest(): Promise<void> {
    const oldest = [...this.#open].slice(0, -MAX_OPEN_FILES);
    // Evict all of them before awaiting, since another call may start during a close.
    for (const [name] of oldest) this.#open.delete(name);
    for (const [, file] of oldest) await file.close();
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`;
  }

  async #file(name: string): Promise<OpenFile> {
    const file = this.#open.get(name) ?? await this.#files.open(this.#path(name), "write");
    this.#open.delete(name);
    this.#open.set(name, file);
    return file;
  }

  async #create(name: string, sizeBytes: number): Promise<void> {
    await this.#closeFile(name);
    const file = await this.#files.open(this.#path(name), "create");
    this.#open.set(name, file);
    for (let at = 0; at < sizeBytes; at += ZEROS.length) {
      await file.write(ZEROS.subarray(0, Math.min(ZEROS.length, sizeBytes - at)), at);
    }
  }

  async #rename(from: string, to: string): Promise<void> {
    await this.#files.rename(this.#path(from), this.#path(to));
    await this.#closeFile(to);
    const file = this.#open.get(from);
    this.#open.delete(from);
    if (file !== undefined) this.#open.set(to, file);
  }

  async #closeFile(name: string): Promise<void> {
    const file = this.#open.get(name);
    this.#open.delete(name);
    await file?.close();
  }
}

/** Returns the size of a job that is eligible for an inline write, otherwise `undefined`. */
export function smallWrite({ lane, steps }: DiskJob): number | undefined {
  if (lane !== "log") return undefined;
  let bytes = 0;
  for (const step of steps) {
    if (step.type === "write") bytes += step.bytes.length;
    else if (step.type !== "sync") return undefined;
  }
  return bytes <= MAX_INLINE_BYTES ? bytes : undefined;
}
