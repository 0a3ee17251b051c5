/**
 * The engine's side of the storage of objects. A partition is named with its leader epoch.
 *
 * @module
 */
import type { StoreContext } from "../../../store/caller/member.ts";
import { ALARMS, APPEND_MARK } from "../../../store/core/keys.ts";
import { appendMarkOf, appendRecordOf } from "../stored_format.ts";
import { PORTIONS, THRESHOLDS } from "../../../store/core/memory/thresholds.ts";
import type { PartitionData, Refusal } from "../../../store/partition_data.ts";
import type { Endpoint, Returned } from "../../../coordination/engine.ts";

/** The stored entries of one object, or the alarms of a partition. */
export type StoredEntries = ReturnType<PartitionData["entries"]>;

/** What is stored of an object's appended names, beside its entries. */
export interface AppendMarks {
  readonly record: number | null;
  readonly highWaterMark: number;
}

/** A part of a group's entries. */
export interface EntriesPage {
  readonly entries: StoredEntries;
  /** It reads the next page. The last page has none. */
  readonly cursor: number | undefined;
  readonly marks: AppendMarks;
}

/** A page takes a few milliseconds to read and to index. */
export const PAGE_KEYS = 2_048;

interface Opened {
  readonly data: PartitionData;
  /** The groups that are being read, by cursor. */
  readonly reads: Map<number, Read>;
  /** The highest mark that was appended, committed or not. */
  highWaterMark: number;
}

interface Read {
  readonly pages: ReturnType<PartitionData["pages"]>;
  readonly marks: AppendMarks;
}

type Writes = Parameters<PartitionData["append"]>[0];

export const OBJECT_DATA: Endpoint<ObjectData> = {
  name: "object data",
  methods: {
    open: "essential",
    entries: "essential",
    nextPage: "essential",
    append: "essential",
    forget: "notification",
    close: "notification",
  },
};

/** Reads and writes the stored data of objects for the application side. */
export class ObjectData {
  readonly #context: StoreContext;
  readonly #opened = new Map<number, Opened>();
  /** By writer. Its later changes may be on their way, and build on the refused one. */
  readonly #refusals = new Map<number, Refusal>();
  /** The growth that is not committed yet, and so does not count against the budget. */
  #pendingBytes = 0;
  #lastCursor = 0;

  constructor(context: StoreContext) {
    this.#context = context;
  }

  /** Waits until the partition can be read and written. `false`: that leadership has ended. */
  async open(partition: number, epoch: number): Promise<boolean> {
    const data = await this.#context.data.lead(partition, epoch);
    if (data !== undefined) {
      this.#opened.set(partition, { data, reads: new Map(), highWaterMark: 0 });
    }
    return data !== undefined;
  }

  /** The first page of a group's committed entries. `undefined`: that leadership has ended. */
  entries(partition: number, epoch: number, group: string): Returned<EntriesPage | undefined> {
    const opened = this.#readable(partition, epoch);
    if (opened === undefined) return undefined;
    const { data } = opened;
    const record = group === ALARMS ? undefined : data.get(appendRecordOf(group));
    const marks = {
      record: record === undefined ? null : appendMarkOf(record),
      highWaterMark: appendMarkOf(data.get(APPEND_MARK)),
    };
    return this.#page(opened, { pages: data.pages(group, PAGE_KEYS), marks });
  }

  /** Continues a read. `undefined`: that leadership has ended. */
  nextPage(partition: number, epoch: number, cursor: number): Returned<EntriesPage | undefined> {
    const opened = this.#readable(partition, epoch);
    const read = opened?.reads.get(cursor);
    opened?.reads.delete(cursor);
    return read && this.#page(opened!, read);
  }

  /** See {@link PartitionData.append}. After one refusal, it refuses all changes of that writer. */
  append(
    partition: number,
    epoch: number,
    writer: number,
    writes: Writes,
    growthBytes: number,
  ): Refusal | Promise<boolean | Refusal> {
    const opened = this.#openedIn(partition, epoch);
    const outcome = this.#refusals.get(writer) ??
      (opened === undefined ? "elsewhere" : this.#refuseGrowth(partition, growthBytes) ??
        opened.data.append(withHighestMark(opened, writes)));
    if (typeof outcome === "string") this.#refusals.set(writer, outcome);
    else if (growthBytes > 0) {
      this.#pendingBytes += growthBytes;
      outcome.then(() => this.#pendingBytes -= growthBytes, this.#context.fail);
    }
    return outcome;
  }

  /** A writer has learned of its refusal, and sends no more. */
  forget(writer: number): void {
    this.#refusals.delete(writer);
  }

  close(partition: number): void {
    this.#opened.delete(partition);
  }

  /** One turn, or many at once, can be larger than the whole budget. */
  #refuseGrowth(partition: number, growthBytes: number): Refusal | undefined {
    if (growthBytes <= 0) return undefined;
    const { state, data: { replicas: { usage, maxBytes } } } = this.#context;
    if (usage.pinnedBytes + this.#pendingBytes + growthBytes > THRESHOLDS.exhausted * maxBytes) {
      return "full";
    }
    // The leaders that this member follows may have as much in flight.
    const expectedBytes = this.#pendingBytes * state.partitions[partition]!.inSync.length;
    const roomBytes = Math.max(maxBytes - usage.pinnedBytes, 0) + PORTIONS.reserve / 2 * maxBytes;
    return expectedBytes > roomBytes ? "overloaded" : undefined;
  }

  #page({ reads }: Opened, read: Read): EntriesPage {
    const { value: entries, done } = read.pages.next();
    const cursor = done ? undefined : ++this.#lastCursor;
    if (cursor !== undefined) reads.set(cursor, read);
    return { entries, cursor, marks: read.marks };
  }

  #readable(partition: number, epoch: number): Opened | undefined {
    if (this.#context.leaderships.epochOf(partition) !== epoch) return undefined;
    return this.#openedIn(partition, epoch);
  }

  #openedIn(partition: number, epoch: number): Opened | undefined {
    const opened = this.#opened.get(partition);
    return opened?.data.epoch === epoch ? opened : undefined;
  }
}

/** An object does not know the marks that others have written, and must not lower them. */
function withHighestMark(opened: Opened, writes: Writes): Writes {
  const at = writes.findIndex(([key]) => key === APPEND_MARK);
  if (at < 0) return writes;
  const stored = appendMarkOf(opened.data.get(APPEND_MARK));
  opened.highWaterMark = Math.max(opened.highWaterMark, stored, Number(writes[at]![1]));
  return writes.with(at, [APPEND_MARK, String(opened.highWaterMark)]);
}
