import type { Clock } from "../../../kit/clock.ts";
import { type OpenFile, writeAtomically } from "../../../kit/files/file_system.ts";
import { InlineSync, MAX_INLINE_BYTES } from "../../../kit/files/inline_sync.ts";
import type { Body } from "./batch_body.ts";
import { encodeBatch, encodeHeader } from "./batches.ts";
import type { Folder, Recovered } from "./folder.ts";

/** Options of {@link LogFile}. */
export interface LogFileOptions extends Folder {
  readonly clock: Clock;
  /** Preallocation for small batches: a sync that does not change the length of its file is quicker. @default {262144} */
  readonly aheadBytes?: number;
}

/** The active log file. A failed call can be retried: it writes the same bytes at the same offset. */
export class LogFile {
  readonly #options: LogFileOptions;
  readonly #inline = new InlineSync(1);
  #file: OpenFile | undefined;
  #sizeBytes = 0;
  number: number;
  /** See {@link Recovered.isOutdated}. */
  isOutdated: boolean;
  /** The end of the synced bytes. */
  offset: number;

  constructor(options: LogFileOptions, { number, offset, isOutdated }: Recovered) {
    this.#options = options;
    this.number = number;
    this.isOutdated = isOutdated;
    this.offset = offset;
  }

  /** Starts the next file. */
  async roll(): Promise<void> {
    const { files, directory } = this.#options;
    const bytes = encodeBatch(encodeHeader(this.offset), 0);
    await this.close();
    await writeAtomically(files, directory, { name: `log-${this.number + 1}`, bytes });
    this.number++;
    this.isOutdated = false;
    this.offset = this.#sizeBytes = bytes.length;
  }

  /** Writes and syncs one batch. @returns Its size in bytes. */
  async append(body: Body): Promise<number> {
    const { files, directory, clock, aheadBytes = 256 * 1024 } = this.#options;
    const file = this.#file ??= await files.open(`${directory}/log-${this.number}`, "write");
    const bytes = encodeBatch(body, this.offset);
    const end = this.offset + bytes.length;
    const isSmall = bytes.length <= MAX_INLINE_BYTES;
    if (isSmall && end > this.#sizeBytes) {
      await file.write(new Uint8Array(aheadBytes), end);
      this.#sizeBytes = end + aheadBytes;
    }
    const sinceMs = clock.now();
    const isInline = file.syncInline !== undefined && this.#inline.allows(bytes.length, sinceMs);
    if (isInline) {
      file.writeInline!(bytes, this.offset);
      file.syncInline!();
    } else {
      await file.write(bytes, this.offset);
      await file.sync();
    }
    if (isSmall) this.#inline.took(clock.now() - sinceMs, isInline, clock.now());
    this.offset = end;
    return bytes.length;
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }
}
