import { Code, ConnectError } from "@connectrpc/connect";
import type { DataEntry } from "../cluster/handoff/provider.ts";
import { abortable } from "../kit/abortable.ts";
import type { PartitionId } from "../coordination/placement/mod.ts";
import { BEGINNING, type Cursor, toEntry } from "./entries.ts";
import type { KeyValue } from "./migration_pb.ts";
import type { Site } from "./site.ts";
import { Transfer } from "./transfer.ts";

/** What the first call says. */
export interface IncomingOptions {
  readonly name: string;
  /** Whether entries that are there may be deleted. */
  readonly replace: boolean;
  /** How many will come, if the caller knows. */
  readonly count: number | undefined;
}

/** The body of one call. */
export interface Delivery {
  readonly messages: AsyncIterable<KeyValue>;
  /** How many entries come before its first. */
  readonly after: number;
  readonly hungUp: AbortSignal;
  /** Whether the messages ended because the caller has sent all. */
  readonly isWhole: () => Promise<boolean>;
}

/** One run of `import()`, which one call after the other feeds. An entry is taken when the import asks for it. */
export class Incoming extends Transfer {
  readonly #count: number | undefined;
  #wanted: PromiseWithResolvers<void> = Promise.withResolvers();
  /** `undefined`: the end. */
  #next: PromiseWithResolvers<DataEntry | undefined> = Promise.withResolvers();
  #isSent = false;
  #isTaken = false;
  /** What the import was given. */
  taken: Cursor = BEGINNING;
  /** Whether the import has everything, and has returned. */
  success: boolean = false;
  /** When the provider is left alone again. Never rejects. */
  readonly settled: Promise<void>;

  constructor(site: Site, partition: PartitionId, { name, replace, count }: IncomingOptions) {
    super(site, partition, name);
    this.#count = count;
    this.signal.addEventListener("abort", () => this.#next.resolve(undefined));
    this.settled = this.#import(replace);
  }

  get isSpare(): boolean {
    return this.success && !this.hasCall;
  }

  /** Resolves when everything is kept. */
  async receive({ messages, after, hungUp, isWhole }: Delivery): Promise<void> {
    if (after > this.taken.count) {
      throw new ConnectError(
        `only ${this.taken.count} entries were taken: go on from there`,
        Code.OutOfRange,
      );
    }
    const call = this.attach(hungUp);
    try {
      await abortable(this.#feed(messages, after, isWhole, call.signal), call.signal);
    } finally {
      call.abort();
    }
  }

  async #feed(
    messages: Delivery["messages"],
    after: number,
    isWhole: Delivery["isWhole"],
    signal: AbortSignal,
  ): Promise<void> {
    let sequence = after;
    this.waitsForCaller(true);
    for await (const message of messages) {
      signal.throwIfAborted();
      this.waitsForCaller(false);
      if (++sequence > this.taken.count) await this.#give(message, signal);
      this.waitsForCaller(true);
    }
    if (!await isWhole()) throw new ConnectError("the call broke off", Code.Canceled);
    signal.throwIfAborted();
    const count = this.#count ?? this.taken.count;
    if (sequence !== count) {
      throw new ConnectError(`the call ended at entry ${sequence} of ${count}`, Code.DataLoss);
    }
    this.waitsForCaller(false);
    this.#isSent = true;
    this.#next.resolve(undefined);
    await this.settled;
  }

  async #give(message: KeyValue, signal: AbortSignal): Promise<void> {
    if (this.#isSent || this.taken.count === this.#count) {
      throw new ConnectError(`the transfer ends with entry ${this.taken.count}`, Code.OutOfRange);
    }
    const { at, entry } = toEntry(this.taken, message);
    await this.site.throttle("in", at.bytes, signal);
    await this.#wanted.promise;
    signal.throwIfAborted();
    this.taken = at;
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
    this.#isTaken = true;
  }

  async #import(replace: boolean): Promise<void> {
    const { partition, signal, site: { provider } } = this;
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
      if (!this.#isTaken) throw new Error("it returned before it had taken all entries");
      this.success = true;
    } catch (error) {
      if (!signal.aborted) {
        this.end(this.site.failure(isBegun ? "import" : "export", partition, error));
      }
      if (isBegun) await this.#removeThePart();
    }
  }

  /** A part must not pass for the whole. */
  async #removeThePart(): Promise<void> {
    const { partition, site, signal } = this;
    site.warn(`a migration did not end, so partition ${partition} is empty here: send it again`, {
      error: signal.reason,
    });
    try {
      await site.provider.remove(partition);
    } catch (error) {
      site.failure("remove", partition, error);
    }
  }
}
