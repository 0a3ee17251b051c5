import { Code, ConnectError } from "@connectrpc/connect";
import type { DataEntry } from "../cluster/member/handoff/provider.ts";
import { abortable } from "@std/async";
import type { PartitionId } from "../cluster/coordination/placement/mod.ts";
import { BEGINNING, type Cursor, toEntry } from "./entries.ts";
import type { KeyValue } from "./migration_pb.ts";
import type { MigrationContext } from "./context.ts";
import { Transfer } from "./transfer.ts";

/** The metadata of a transfer's first call. */
export interface IncomingOptions {
  readonly name: string;
  /** Whether entries that are there may be deleted. */
  readonly replace: boolean;
  /** The expected number of entries, if known. */
  readonly count: number | undefined;
}

/** The body of one call. */
export interface Delivery {
  readonly messages: AsyncIterable<KeyValue>;
  /** How many entries come before its first. */
  readonly after: number;
  readonly disconnected: AbortSignal;
  /** Whether the messages ended because the caller has sent all. */
  readonly isComplete: () => Promise<boolean>;
}

/** One run of `import()`, fed by successive calls. Entries are read on demand. */
export class Incoming extends Transfer {
  readonly #count: number | undefined;
  #wanted: PromiseWithResolvers<void> = Promise.withResolvers();
  /** `undefined`: the end. */
  #next: PromiseWithResolvers<DataEntry | undefined> = Promise.withResolvers();
  #isSent = false;
  #isConsumed = false;
  /** The position of the last entry passed to the import. */
  consumed: Cursor = BEGINNING;
  /** Whether the import has everything, and has returned. */
  success: boolean = false;
  /** Resolves when no provider call is running any more. Never rejects. */
  readonly settled: Promise<void>;

  constructor(
    migration: MigrationContext,
    partition: PartitionId,
    { name, replace, count }: IncomingOptions,
  ) {
    super(migration, partition, name);
    this.#count = count;
    this.signal.addEventListener("abort", () => this.#next.resolve(undefined));
    this.settled = this.#import(replace);
  }

  get isEvictable(): boolean {
    return this.success && !this.hasCall;
  }

  /** Resolves when all entries are stored. */
  async receive({ messages, after, disconnected, isComplete }: Delivery): Promise<void> {
    if (after > this.consumed.count) {
      throw new ConnectError(
        `only ${this.consumed.count} entries were taken: go on from there`,
        Code.OutOfRange,
      );
    }
    const call = this.attach(disconnected);
    try {
      await abortable(this.#feed(messages, after, isComplete, call.signal), call.signal);
    } finally {
      call.abort();
    }
  }

  async #feed(
    messages: Delivery["messages"],
    after: number,
    isComplete: Delivery["isComplete"],
    signal: AbortSignal,
  ): Promise<void> {
    let sequence = after;
    this.waitsForCaller(true);
    for await (const message of messages) {
      signal.throwIfAborted();
      this.waitsForCaller(false);
      if (++sequence > this.consumed.count) await this.#deliver(message, signal);
      this.waitsForCaller(true);
    }
    if (!await isComplete()) throw new ConnectError("the call was interrupted", Code.Canceled);
    signal.throwIfAborted();
    const count = this.#count ?? this.consumed.count;
    if (sequence !== count) {
      throw new ConnectError(`the call ended at entry ${sequence} of ${count}`, Code.DataLoss);
    }
    this.waitsForCaller(false);
    this.#isSent = true;
    this.#next.resolve(undefined);
    await this.settled;
  }

  async #deliver(message: KeyValue, signal: AbortSignal): Promise<void> {
    if (this.#isSent || this.consumed.count === this.#count) {
      throw new ConnectError(
        `the transfer ends with entry ${this.consumed.count}`,
        Code.OutOfRange,
      );
    }
    const { at, entry } = toEntry(this.consumed, message);
    await this.migration.throttle("in", at.bytes, signal);
    await this.#wanted.promise;
    signal.throwIfAborted();
    this.consumed = at;
    this.#next.resolve(entry);
    this.#next = Promise.withResolvers();
    this.#wanted = Promise.withResolvers();
  }

  async *#entries(): AsyncGenerator<DataEntry> {
    for (;;) {
      this.#wanted.resolve();
      const entry = await this.#next.promise;
      this.signal.throwIfAborted();
      if (entry === undefined) break;
      yield entry;
    }
    this.#isConsumed = true;
  }

  async #import(replace: boolean): Promise<void> {
    const { partition, signal, migration: { provider } } = this;
    let isBegun = false;
    try {
      for await (const _ of replace ? [] : provider.export(partition, { signal })) {
        const why =
          `partition ${partition} has entries: to delete them, give the metadata 'replace: true'`;
        return this.end(new ConnectError(why, Code.AlreadyExists));
      }
      signal.throwIfAborted();
      isBegun = true;
      await provider.remove(partition);
      await provider.import(partition, this.#entries(), { signal });
      if (!this.#isConsumed) throw new Error("it returned before it had taken all entries");
      this.success = true;
    } catch (error) {
      if (!signal.aborted) {
        this.end(this.migration.failure(isBegun ? "import" : "export", partition, error));
      }
      if (isBegun) await this.#removePartialImport();
    }
  }

  /** A partial import must not be mistaken for a complete one. */
  async #removePartialImport(): Promise<void> {
    const { partition, migration, signal } = this;
    migration.warn(
      `a migration did not end, so partition ${partition} is empty here: send it again`,
      {
        error: signal.reason,
      },
    );
    try {
      await migration.provider.remove(partition);
    } catch (error) {
      migration.failure("remove", partition, error);
    }
  }
}
