import { Code, ConnectError } from "@connectrpc/connect";
import type { DataEntry } from "../cluster/member/handoff/provider.ts";
import { abortable } from "@std/async";
import { BEGINNING, type Cursor, toMessage } from "./entries.ts";
import type { KeyValue } from "./migration_pb.ts";
import { Transfer } from "./transfer.ts";

/** More than can be in flight: the largest window of grpc-go is 16 MiB. */
const REPLAY_BUFFER_BYTES = 32 * 1024 * 1024;
/** The memory overhead per entry. */
const ENTRY_BYTES = 200;

/** One run through `export()`, of which the latest entries can be sent again. */
export class Outgoing extends Transfer {
  readonly #buffer = new Map<number, ReturnType<typeof toMessage>>();
  #bufferedBytes = 0;
  #read: Cursor = BEGINNING;
  #iterator: Iterator<DataEntry> | AsyncIterator<DataEntry> | undefined;
  /** The pending read. It survives a disconnect, so that the next call gets its entry. */
  #reading: Promise<void> | undefined;
  #isRead = false;

  get isEvictable(): boolean {
    return !this.hasCall;
  }

  /** Whether the transfer can resume from a cursor. */
  has({ count, checksum }: Cursor): boolean {
    return this.#buffer.get(count)?.at.checksum === checksum;
  }

  /** The entries after a cursor. A new export is read up to there first, and must match its checksum. */
  async *send(after: Cursor, disconnected: AbortSignal): AsyncGenerator<KeyValue> {
    const call = this.attach(disconnected);
    const { signal } = call;
    try {
      while (this.#read.count < after.count && !this.#isRead) {
        await this.#readOne(signal);
        await this.migration.yieldIfDue();
      }
      if (after.count > 0 && !this.has(after)) {
        this.end(
          new ConnectError(
            `the first ${after.count} entries have changed: restart the transfer`,
            Code.Aborted,
          ),
        );
      }
      for (let sequence = after.count + 1;; sequence++) {
        if (sequence > this.#read.count && !this.#isRead) await this.#readOne(signal);
        signal.throwIfAborted();
        if (sequence > this.#read.count) return;
        const { at, message } = this.#buffer.get(sequence)!;
        await this.migration.throttle("out", at.bytes, signal);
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
    this.#buffer.clear();
    if (!this.#isRead) Promise.resolve().then(() => this.#iterator?.return?.()).catch(() => {});
  }

  #readOne(signal: AbortSignal): Promise<void> | undefined {
    signal.throwIfAborted();
    if (this.#reading !== undefined) return abortable(this.#reading, signal);
    this.#trimBuffer();
    const fail = (error: unknown) => {
      if (!this.signal.aborted) this.end(this.migration.failure("export", this.partition, error));
    };
    try {
      const next = (this.#iterator ??= this.#begin()).next();
      if (!("then" in next)) return void this.#append(next);
      this.#reading = next.then((result) => this.#append(result)).catch(fail);
      return abortable(this.#reading, signal);
    } catch (error) {
      fail(error);
    }
  }

  #begin(): Iterator<DataEntry> | AsyncIterator<DataEntry> {
    const entries = this.migration.provider.export(this.partition, { signal: this.signal });
    return Symbol.asyncIterator in entries
      ? entries[Symbol.asyncIterator]()
      : entries[Symbol.iterator]();
  }

  #append({ done, value }: IteratorResult<DataEntry>): void {
    this.#reading = undefined;
    this.#isRead = done === true;
    if (done) return;
    const sent = toMessage(this.#read, value);
    this.#read = sent.at;
    this.#buffer.set(sent.at.count, sent);
    this.#bufferedBytes += sent.at.bytes + ENTRY_BYTES;
  }

  /** Only before a read, when all that is kept has been sent. */
  #trimBuffer(): void {
    while (
      this.#buffer.size > 1 && (this.name === "" || this.#bufferedBytes > REPLAY_BUFFER_BYTES)
    ) {
      const oldest = this.#read.count - this.#buffer.size + 1;
      this.#bufferedBytes -= this.#buffer.get(oldest)!.at.bytes + ENTRY_BYTES;
      this.#buffer.delete(oldest);
    }
  }
}
