/**
 * One log for all partitions of a member: what comes while the disk syncs goes together with the next sync.
 *
 * @module
 */
import { abortable } from "../../kit/abortable.ts";
import type { Logger } from "../../kit/logger.ts";
import { clearBelow, recover, type Recovered } from "./folder.ts";
import { LogFile, type LogFileOptions } from "./log_file.ts";
import { writeSnapshot } from "./snapshot.ts";

/** What a journal keeps. */
export interface JournalContent<R> {
  /** Takes a record from the disk. */
  apply(record: R): void;
  /** Records that can stand for all until now. They are read while it changes. */
  image(): Iterable<R>;
  /** How large an image would be, nearly. */
  readonly bytes: number;
}

/** Options of {@link Journal.open}. */
export interface JournalOptions<R> extends LogFileOptions {
  readonly content: JournalContent<R>;
  readonly logger: Logger;
  readonly defer: (act: () => void) => void;
  /** {@link Journal.fails} has changed. */
  readonly changed: () => void;
  /** The files are compacted when they have this much more than twice the content. @default {33554432} */
  readonly slackBytes?: number;
}

interface Batch {
  text: string;
  /** Whether it is the first of a new log. */
  rolls: boolean;
  /** Whether somebody may wait for it. */
  isUrgent: boolean;
  readonly synced: PromiseWithResolvers<void>;
}

const BATCH_LENGTH = 4 * 1024 * 1024;
const TICK_MS = 500;
const COMPACTION_RETRY_MS = 30_000;

/** Records on a disk. */
export class Journal<R> {
  readonly #options: JournalOptions<R>;
  readonly #log: LogFile;
  readonly #closing = new AbortController();
  readonly #failed = Promise.withResolvers<void>();
  readonly #batches: Batch[] = [];
  /** The last of them, while it takes more. */
  #open: Batch | undefined;
  #synced: Promise<void> = Promise.resolve();
  #writing: Promise<void> | undefined;
  #compacting: Promise<void> | undefined;
  /** Whether nobody relies on the last batch. Damage there could not be told from a crash. */
  #isSealed = true;
  #bytes: number;
  /** What the last snapshot had beyond the estimate. */
  #extraBytes = 0;
  #compactsFromMs = 0;
  #asidePrefix: string | undefined;
  #cancelTick: (() => void) | undefined;
  /** Whether the disk takes no writes. Nothing is dropped: it is tried again twice a second. */
  fails: boolean = false;

  private constructor(options: JournalOptions<R>, recovered: Recovered) {
    this.#options = options;
    this.#log = new LogFile(options, recovered);
    this.#bytes = recovered.bytes;
  }

  /** Tells the content all that is on the disk. @throws {Error} When that is damaged, or cannot be read. */
  static async open<R>(options: JournalOptions<R>): Promise<Journal<R>> {
    return new Journal(options, await recover(options, (record) => options.content.apply(record)));
  }

  /** Adds a record. One that is not urgent goes with the next that is, or within a second. */
  add(record: R, isUrgent: boolean = true): void {
    if (this.#open !== undefined && this.#open.text.length > BATCH_LENGTH) this.#open = undefined;
    const batch = this.#batch();
    batch.text += (batch.text === "" ? "" : ",") + JSON.stringify(record);
    if (isUrgent) this.#urge(batch);
    else this.#tickSoon();
  }

  /** Resolves once all urgent records so far are on the disk; never, if it is closed before. */
  synced(): Promise<void> {
    return this.#synced;
  }

  /** Begins new files with the content of now, and keeps the old ones under other names. */
  setAside(prefix: string): void {
    this.#asidePrefix = prefix;
    this.#compacting ??= this.#compact().finally(() => this.#compacting = undefined);
  }

  /** Writes what is left, if the disk takes it. */
  async close(): Promise<void> {
    // Else the next process would take the old files for its own, and delete them one day.
    if (this.#asidePrefix !== undefined) {
      await Promise.race([this.#compacting, this.#failed.promise]);
    }
    this.#closing.abort();
    this.#cancelTick?.();
    await this.#compacting;
    await this.#write();
    if (!this.#isSealed) this.#batch();
    await this.#write();
    this.fails = true;
    await this.#log.close();
  }

  #batch(): Batch {
    if (this.#open !== undefined) return this.#open;
    this.#open = { text: "", rolls: false, isUrgent: false, synced: Promise.withResolvers() };
    this.#batches.push(this.#open);
    return this.#open;
  }

  #urge(batch: Batch): void {
    if (batch.isUrgent) return;
    batch.isUrgent = true;
    this.#synced = batch.synced.promise;
    this.#options.defer(() => this.#writeUrgent());
  }

  #writeUrgent(): void {
    if (!this.fails && this.#batches.some(({ isUrgent }) => isUrgent)) void this.#write();
  }

  #write(): Promise<void> {
    return this.#writing ??= this.#writeBatches().then(() => {
      this.#writing = undefined;
      if (this.#batches.length > 0) this.#options.defer(() => this.#writeUrgent());
    });
  }

  /** Writes those that are there now. */
  async #writeBatches(): Promise<void> {
    const { logger, directory, changed } = this.#options;
    const hadFailed = this.fails;
    this.#open = undefined;
    try {
      for (const batch of [...this.#batches]) {
        if (this.#log.number === 0) await this.#log.roll();
        if (batch.rolls) await this.#log.roll();
        batch.rolls = false;
        const bytes = await this.#log.append(`[${batch.text}]`);
        this.#bytes += bytes;
        this.#isSealed = !batch.isUrgent;
        this.#batches.shift();
        batch.synced.resolve();
      }
      this.fails = false;
      if (hadFailed) logger.info("the disk takes writes again", { directory });
    } catch (error) {
      this.fails = true;
      this.#failed.resolve();
      if (!hadFailed) {
        logger.error(
          "the disk takes no writes, so this member confirms none: make room on it, and it goes on by itself",
          { directory, error },
        );
      }
    }
    this.#tickSoon();
    if (this.fails !== hadFailed) changed();
  }

  #tickSoon(): void {
    if (this.#closing.signal.aborted) return;
    this.#cancelTick ??= this.#options.clock.setTimer(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    const { clock, content, slackBytes = 32 * 1024 * 1024 } = this.#options;
    this.#cancelTick = undefined;
    if (!this.#isSealed && !this.fails) this.#batch();
    if (this.#batches.length > 0) void this.#write();
    if (this.fails || clock.now() < this.#compactsFromMs) return;
    if (this.#bytes < 2 * (content.bytes + this.#extraBytes) + slackBytes) return;
    this.#compacting ??= this.#compact().finally(() => this.#compacting = undefined);
  }

  async #compact(): Promise<void> {
    const { clock, content, logger, directory } = this.#options;
    const { signal } = this.#closing;
    const syncLog = async () => {
      this.#urge(this.#batch());
      await abortable(this.#synced, signal);
      return this.#log.offset;
    };
    this.#open = undefined;
    this.#batch().rolls = true;
    const records = content.image();
    try {
      await syncLog();
      const { number } = this.#log;
      const bytes = await writeSnapshot(this.#options, { number, records, syncLog, signal });
      this.#bytes = bytes + this.#log.offset;
      this.#extraBytes = Math.max(0, bytes - content.bytes);
      await clearBelow(this.#options, number, this.#asidePrefix);
      this.#asidePrefix = undefined;
    } catch (error) {
      if (signal.aborted) return;
      this.#compactsFromMs = clock.now() + COMPACTION_RETRY_MS;
      logger.warn("the data was not compacted: that needs room for one more copy of it", {
        directory,
        error,
      });
    }
  }
}
