/**
 * The write-ahead log of all partitions of a member, with group commit.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Aside } from "../../coordination/storage/aside.ts";
import { errorCode } from "../../../kit/files/file_system.ts";
import type { Logger } from "../../../kit/logger.ts";
import type { WalRecord } from "../core/replica/records.ts";
import { type Body, BodyEncoder } from "./batch_body.ts";
import { recover, type Recovered, removeObsolete } from "./folder.ts";
import { LogFile, type LogFileOptions } from "./log_file.ts";
import { copyJournal } from "./journal_copy.ts";
import { writeSnapshot } from "./snapshot.ts";
import type { Faults } from "../../../kit/faults.ts";

/** The state that a journal persists. */
export interface JournalContent {
  /** Replays a record. */
  apply(record: WalRecord): void;
  /** Records that replace all earlier ones. They are read lazily, while the state changes. */
  snapshot(): Iterable<WalRecord>;
  /** The estimated size of a snapshot. */
  readonly bytes: number;
}

/** Options of {@link Journal.open}. */
export interface JournalOptions extends LogFileOptions {
  readonly content: JournalContent;
  readonly logger: Logger;
  readonly defer: (act: () => void) => void;
  /** Gets the errors of listeners and of the journal's own code, but not those of the disk. */
  readonly fail: Faults["fail"];
  /** {@link Journal.hasFailed} has changed. */
  readonly changed: () => void;
  /** The files are compacted when they have this much more than twice the content. @default {33554432} */
  readonly slackBytes?: number;
}

interface Batch {
  /** Empty while the batch accepts records. */
  body: Body;
  /** Whether it is the first of a new log. */
  rolls: boolean;
  /** Must succeed before it is written. */
  prepare?: (() => Promise<void>) | undefined;
  /** The log that it was written to. */
  logNumber: number;
  readonly listeners: (() => void)[];
  /** Whether a caller may wait for its sync. */
  isUrgent: boolean;
}

const MAX_BATCH_LENGTH = 4 * 1024 * 1024;
const TICK_MS = 500;
/** A write that is pending for this many ticks counts as failed. A pause of the process adds only one. */
const HUNG_TICKS = 10;
const COMPACTION_RETRY_MS = 30_000;
/** Each attempt at a copy that does not fit fills the disk for a moment, so there are few. */
const COPY_RETRY_MS = 10_000;

/** A write-ahead log with compaction. */
export class Journal {
  readonly #options: JournalOptions;
  readonly #log: LogFile;
  readonly #closing = new AbortController();
  readonly #batches: Batch[] = [];
  readonly #encoder = new BodyEncoder();
  /** The last batch, while it accepts records. */
  #open: Batch | undefined;
  #lastUrgent: Batch | undefined;
  #writing: Promise<void> | undefined;
  #compacting: Promise<void> | undefined;
  /** Whether no acknowledgement depends on the last batch, where corruption looks like a torn write. */
  #isSealed = true;
  #bytes: number;
  /** By how much the last snapshot exceeded the estimate. */
  #extraBytes = 0;
  #nextCompactionMs = 0;
  #cancelTick: (() => void) | undefined;
  #pendingTicks = 0;
  /** Whether writes fail or hang. No record is dropped: they are retried twice a second. */
  hasFailed: boolean = false;
  /** Whether they fail for lack of space. */
  isFull: boolean = false;
  /** The size of the copy for {@link setAside}, while the disk has no room for it. */
  unfitCopyBytes: number | undefined;

  private constructor(options: JournalOptions, recovered: Recovered) {
    this.#options = options;
    this.#log = new LogFile(options, recovered);
    this.#bytes = recovered.bytes;
  }

  /** Replays the files into the content. @throws {Error} When one is damaged, or cannot be read. */
  static async open(options: JournalOptions): Promise<Journal> {
    return new Journal(options, await recover(options, (record) => options.content.apply(record)));
  }

  /** Adds a record. One that is not urgent is written with the next urgent one, or within a second. */
  add(record: WalRecord, isUrgent: boolean = true): void {
    if (this.#encoder.length > MAX_BATCH_LENGTH) this.#endBatch();
    const batch = this.#batch();
    this.#encoder.add(record);
    if (isUrgent) this.#requestSync(batch);
    else this.#scheduleTick();
  }

  /** Resolves once all urgent records so far are on the disk; never, if it is closed before. */
  synced(): Promise<void> {
    return new Promise((resolve) => this.afterSync(resolve));
  }

  /** Calls back when {@link synced} would resolve, possibly at once. */
  afterSync(listener: () => void): void {
    if (this.#lastUrgent === undefined) listener();
    else this.#lastUrgent.listeners.push(listener);
  }

  /** Sets aside a copy of the files with all records so far. No later record is written before it is complete. */
  setAside(aside: Aside, why: string, done: (folder: string) => void): void {
    const progressed = () => this.#pendingTicks = 0;
    const { clock } = this.#options;
    let unfit: { readonly error: unknown; readonly untilMs: number } | undefined;
    this.writeAfter(async () => {
      if (unfit !== undefined && clock.now() < unfit.untilMs) throw unfit.error;
      try {
        done(await aside.keep("data", why, (to) => copyJournal(this.#options, to, progressed)));
        this.unfitCopyBytes = undefined;
      } catch (error) {
        const isFull = lacksSpace(error);
        unfit = isFull ? { error, untilMs: clock.now() + COPY_RETRY_MS } : undefined;
        this.unfitCopyBytes = isFull ? this.#bytes : undefined;
        throw error;
      }
    });
  }

  /** Runs `prepare` once all records so far are written, and again until it succeeds. Later records wait for it. */
  writeAfter(prepare: () => Promise<void>): void {
    this.#endBatch();
    this.#requestSync(Object.assign(this.#batch(), { prepare }));
  }

  /** Flushes the remaining records, if the disk accepts them. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#cancelTick?.();
    await this.#compacting;
    await this.#write();
    if (!this.#isSealed) this.#batch();
    await this.#write();
    this.hasFailed = true;
    await this.#log.close();
  }

  #batch(): Batch {
    if (this.#open !== undefined) return this.#open;
    this.#open = { body: [], rolls: false, logNumber: 0, listeners: [], isUrgent: false };
    this.#batches.push(this.#open);
    return this.#open;
  }

  #endBatch(): void {
    if (this.#open !== undefined) this.#open.body = this.#encoder.take();
    this.#open = undefined;
  }

  #roll(): Batch {
    this.#endBatch();
    return Object.assign(this.#batch(), { rolls: true });
  }

  /** In a microtask, so that a listener's error is not taken for the disk's. */
  #acknowledge(batch: Batch): void {
    if (this.#lastUrgent === batch) this.#lastUrgent = undefined;
    Promise.resolve().then(() => batch.listeners.forEach((listener) => listener())).catch(
      this.#options.fail,
    );
  }

  #requestSync(batch: Batch): void {
    if (batch.isUrgent) return;
    batch.isUrgent = true;
    this.#lastUrgent = batch;
    this.#options.defer(() => this.#writeUrgent());
  }

  #writeUrgent(): void {
    if (!this.hasFailed && this.#batches.some(({ isUrgent }) => isUrgent)) {
      this.#write().catch(this.#options.fail);
    }
  }

  #write(): Promise<void> {
    return this.#writing ??= this.#writeBatches().then(() => {
      this.#writing = undefined;
      if (this.#batches.length > 0) this.#options.defer(() => this.#writeUrgent());
    });
  }

  /** Writes the batches that are queued now. */
  async #writeBatches(): Promise<void> {
    const { logger, directory, changed } = this.#options;
    this.#pendingTicks = 0;
    this.#scheduleTick();
    this.#endBatch();
    try {
      for (const batch of [...this.#batches]) {
        if (this.#log.number === 0) await this.#log.roll();
        if (batch.prepare !== undefined) await batch.prepare();
        batch.prepare = undefined;
        // Not before the first write, so that a failed start leaves the files to the earlier release.
        if (batch.rolls || this.#log.isOutdated) await this.#log.roll();
        batch.rolls = false;
        const bytes = await this.#log.append(batch.body);
        this.#pendingTicks = 0;
        this.#bytes += bytes;
        this.#isSealed = !batch.isUrgent;
        this.#batches.shift();
        batch.logNumber = this.#log.number;
        this.#acknowledge(batch);
      }
    } catch (error) {
      this.isFull = lacksSpace(error);
      return this.#fail(
        "the disk accepts no writes, so this member acknowledges none: free space on it, and writes resume",
        { error },
      );
    } finally {
      this.#scheduleTick();
    }
    if (!this.hasFailed) return;
    this.hasFailed = this.isFull = false;
    logger.info("the disk accepts writes again", { directory });
    changed();
  }

  #fail(message: string, fields: object): void {
    const { logger, directory, changed } = this.#options;
    if (this.hasFailed) return;
    this.hasFailed = true;
    logger.error(message, { directory, ...fields });
    changed();
  }

  #scheduleTick(): void {
    if (this.#closing.signal.aborted) return;
    this.#cancelTick ??= this.#options.clock.setTimer(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    const { clock, content, slackBytes = 32 * 1024 * 1024 } = this.#options;
    this.#cancelTick = undefined;
    if (this.#writing !== undefined) {
      this.#scheduleTick();
      if (++this.#pendingTicks >= HUNG_TICKS) {
        this.#fail(
          "the disk does not respond, so this member acknowledges no writes: check its volume",
          { forMs: HUNG_TICKS * TICK_MS },
        );
      }
    }
    if (!this.#isSealed && !this.hasFailed) this.#batch();
    if (this.#batches.length > 0) this.#write().catch(this.#options.fail);
    if (this.hasFailed || clock.now() < this.#nextCompactionMs) return;
    if (this.#bytes < 2 * (content.bytes + this.#extraBytes) + slackBytes) return;
    this.#compacting ??= this.#compact().catch(this.#options.fail).finally(() =>
      this.#compacting = undefined
    );
  }

  async #compact(): Promise<void> {
    const { clock, content, logger, directory } = this.#options;
    const { signal } = this.#closing;
    const syncLog = async () => {
      this.#requestSync(this.#batch());
      await abortable(this.synced(), signal);
      return this.#log.offset;
    };
    const first = this.#roll();
    const records = content.snapshot();
    try {
      await syncLog();
      const number = first.logNumber;
      const bytes = await writeSnapshot(this.#options, { number, records, syncLog, signal });
      this.#bytes = bytes + this.#log.offset;
      this.#extraBytes = Math.max(0, bytes - content.bytes);
      await removeObsolete(this.#options, number);
    } catch (error) {
      if (signal.aborted) return;
      this.#nextCompactionMs = clock.now() + COMPACTION_RETRY_MS;
      logger.warn("compaction failed: it needs disk space for one more copy of the data", {
        directory,
        error,
      });
    }
  }
}

function lacksSpace(error: unknown): boolean {
  return errorCode(error) === "ENOSPC" || errorCode(error) === "EDQUOT";
}
