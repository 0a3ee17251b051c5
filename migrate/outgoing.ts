import { Code, ConnectError } from "@connectrpc/connect";
import type { DataEntry } from "../cluster/handoff/provider.ts";
import { abortable } from "../kit/abortable.ts";
import { BEGINNING, type Cursor, toMessage } from "./entries.ts";
import type { KeyValue } from "./migration_pb.ts";
import { Transfer } from "./transfer.ts";

/** More than can be under way: the largest window of grpc-go is 16 MiB. */
const KEPT_BYTES = 32 * 1024 * 1024;
/** What an entry costs in memory beside its bytes. */
const ENTRY_BYTES = 200;

/** One run through `export()`, of which the latest entries can be sent again. */
export class Outgoing extends Transfer {
  readonly #kept = new Map<number, ReturnType<typeof toMessage>>();
  #keptBytes = 0;
  #read: Cursor = BEGINNING;
  #iterator: Iterator<DataEntry> | AsyncIterator<DataEntry> | undefined;
  /** Goes on when its call breaks off, so that the entry is there for the next. */
  #reading: Promise<void> | undefined;
  #isRead = false;

  get isSpare(): boolean {
    return !this.hasCall;
  }

  /** Whether it can go on from there. */
  has({ count, checksum }: Cursor): boolean {
    return this.#kept.get(count)?.at.checksum === checksum;
  }

  /** The entries after a cursor. A new export is read up to there first, and must have begun with the same. */
  async *send(after: Cursor, hungUp: AbortSignal): AsyncGenerator<KeyValue> {
    const call = this.attach(hungUp);
    const { signal } = call;
    try {
      while (this.#read.count < after.count && !this.#isRead) {
        await this.#readOne(signal);
        await this.site.yieldNowAndThen();
      }
      if (after.count > 0 && !this.has(after)) {
        this.end(
          new ConnectError(
            `the first ${after.count} entries are others now: begin anew`,
            Code.Aborted,
          ),
        );
      }
      for (let sequence = after.count + 1;; sequence++) {
        if (sequence > this.#read.count && !this.#isRead) await this.#readOne(signal);
        signal.throwIfAborted();
        if (sequence > this.#read.count) return;
        const { at, message } = this.#kept.get(sequence)!;
        await this.site.throttle("out", at.bytes, signal);
        this.waitsForCaller(true);
        yield message;
        signal.throwIfAborted();
        this.waitsForCaller(false);
      }
    } finally {
      call.abort();
    }
  }

  override end(reason: unknown): void {
    if (this.signal.aborted) return;
    super.end(reason);
    this.#kept.clear();
    if (!this.#isRead) Promise.resolve().then(() => this.#iterator?.return?.()).catch(() => {});
  }

  #readOne(signal: AbortSignal): Promise<void> | undefined {
    signal.throwIfAborted();
    if (this.#reading !== undefined) return abortable(this.#reading, signal);
    this.#forgetOldest();
    const fail = (error: unknown) => {
      if (!this.signal.aborted) this.end(this.site.failure("export", this.partition, error));
    };
    try {
      const next = (this.#iterator ??= this.#begin()).next();
      if (!("then" in next)) return void this.#keep(next);
      this.#reading = next.then((result) => this.#keep(result)).catch(fail);
      return abortable(this.#reading, signal);
    } catch (error) {
      fail(error);
    }
  }

  #begin(): Iterator<DataEntry> | AsyncIterator<DataEntry> {
    const entries = this.site.provider.export(this.partition, { signal: this.signal });
    return Symbol.asyncIterator in entries
      ? entries[Symbol.asyncIterator]()
      : entries[Symbol.iterator]();
  }

  #keep({ done, value }: IteratorResult<DataEntry>): void {
    this.#reading = undefined;
    this.#isRead = done === true;
    if (done) return;
    const sent = toMessage(this.#read, value);
    this.#read = sent.at;
    this.#kept.set(sent.at.count, sent);
    this.#keptBytes += sent.at.bytes + ENTRY_BYTES;
  }

  /** Only before a read, when all that is kept has been sent. */
  #forgetOldest(): void {
    while (this.#kept.size > 1 && (this.name === "" || this.#keptBytes > KEPT_BYTES)) {
      const oldest = this.#read.count - this.#kept.size + 1;
      this.#keptBytes -= this.#kept.get(oldest)!.at.bytes + ENTRY_BYTES;
      this.#kept.delete(oldest);
    }
  }
}
