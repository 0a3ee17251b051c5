import {
  assertBoolean,
  assertNoOptions,
  assertRange,
  assertString,
} from "../../../../kit/pure/arguments.ts";
import { misuse } from "../../../../kit/pure/options.ts";
import { patternWarningOf, shown } from "../../../../kit/pure/words.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import { APPEND_MARK } from "../../../store/core/keys.ts";
import { assertNoExtra, assertSelectors } from "../../../store/selectors.ts";
import { decodeValue } from "../../../store/values.ts";
import { appendRecordOf, storageGroupOf } from "../stored_format.ts";
import { MIB } from "../limits.ts";
import type { EntriesOptions, ObjectStorage } from "../types.ts";
import { assertFits, assertName, encodeSized, sizeOf } from "../values.ts";
import { AppendedNames, numberOf } from "./appended_names.ts";
import type { ActiveObject } from "./event.ts";
import type { ObjectScope } from "./scope.ts";
import type { OwnerServices } from "./services.ts";
import { SortedNames } from "./sorted_names.ts";
import type { WriteBarrier } from "./write_barrier.ts";
import type { OwnedData } from "./owned_data.ts";

const MAX_VALUE_BYTES = MIB;
const MAX_OBJECT_BYTES = 16 * MIB;
/** A `clear` of more entries writes a tombstone, since their deletions would block all replicas. */
const MAX_CLEARED_ENTRIES = 4_096;
const ENTRY_OVERHEAD_BYTES = 100;

/** What storage needs of its activation. */
export interface StorageHost extends Pick<ActiveObject, "assertActive"> {
  readonly barrier: Pick<WriteBarrier, "write" | "clear" | "growthBytes">;
}

/** The data of one activation: the stored entries, overlaid with its own writes. */
export class ActivationStorage implements ObjectStorage {
  readonly #activation: StorageHost;
  readonly #services: OwnerServices;
  readonly #object: ObjectScope;
  readonly #data: OwnedData;
  readonly #group: string;
  readonly #encoded: Map<string, string>;
  readonly #appended: AppendedNames;
  /** The load or the first call of `entries` builds it, and writes then keep it current. */
  #sorted: SortedNames | undefined;
  #bytes: number;

  constructor(slot: ObjectScope, activation: StorageHost, data: OwnedData) {
    const { kind, key, services } = slot;
    this.#services = services;
    this.#object = slot;
    this.#activation = activation;
    this.#data = data;
    this.#group = storageGroupOf(kind, key);
    const { encoded, sorted, bytes, appends, marks } = slot.takeEntries();
    this.#encoded = encoded;
    this.#sorted = sorted;
    this.#bytes = bytes;
    this.#appended = new AppendedNames(appends, marks);
  }

  get size(): number {
    this.#activation.assertActive("read");
    return this.#encoded.size;
  }

  get<V>(name: string, options?: unknown): V | undefined {
    assertNoOptions("read a value", options);
    this.#activation.assertActive("read");
    const text = this.#encoded.get(name);
    return text === undefined ? undefined : decodeValue(text) as V;
  }

  entries<V>(
    ...args: [options?: string | EntriesOptions]
  ): IterableIterator<[string, V]> & IteratorObject<[string, V]> {
    this.#activation.assertActive("read");
    assertNoExtra("read entries", args.slice(1), "entries({ prefix, limit })");
    const range = args.length === 0 ? rangeOf("") : rangeOf(args[0]);
    const warning = patternWarningOf(range.prefix, "an object's storage");
    if (warning !== undefined) this.#services.warnOnce(warning, this.#object);
    this.#sorted ??= new SortedNames(this.#encoded.keys());
    const names = this.#sorted.range(range);
    const texts = names.map((name) => this.#encoded.get(name)!);
    return names.values().map((name, at): [string, V] => [name, decodeValue(texts[at]!) as V]);
  }

  set(name: string, value: unknown, ...extra: unknown[]): void {
    const action = "store a value";
    assertNoExtra(action, extra, "set(name, value), and an alarm for expiry");
    this.#activation.assertActive(action);
    assertName(action, "name", name);
    const text = encodeSized(action, this.#object, value, MAX_VALUE_BYTES);
    const bytes = sizeOf(text);
    const addedBytes = name.length + bytes - this.#bytesOf(name);
    assertFits(action, this.#object, "all its data", this.#bytes + addedBytes, MAX_OBJECT_BYTES);
    const { barrier } = this.#activation;
    const isNew = !this.#encoded.has(name);
    const growthBytes = addedBytes + (isNew ? this.#overheadBytes : 0);
    // A turn may use the room that it has freed, or a compaction would delete and then fail to store.
    if (addedBytes > 0 && barrier.growthBytes + growthBytes > 0 && this.#data.isFull) {
      this.#services.counts.failedWrites++;
      const message =
        `Cannot ${action} as a member with a replica of it is full: delete data, or add members`;
      throw new ClusterError("full", message);
    }
    this.#encoded.set(name, text);
    this.#bytes += addedBytes;
    barrier.write(this.#group + name, text, growthBytes);
    if (!isNew) return;
    this.#sorted?.add(name);
    const number = numberOf(name);
    if (number === undefined) return;
    this.#appended.added(number);
    this.#writeMarks();
  }

  append(value: unknown, ...extra: unknown[]): void {
    assertNoExtra("append a value", extra, "append(value) for each, and an alarm for expiry");
    this.set(this.#appended.next, value);
  }

  delete(name: string, ...extra: unknown[]): void {
    const action = "delete a value";
    this.#activation.assertActive(action);
    assertString(action, "name", name);
    assertNoExtra(action, extra, "delete(name) for each name");
    const bytes = this.#bytesOf(name);
    if (!this.#encoded.delete(name)) return;
    this.#sorted?.delete(name);
    this.#bytes -= bytes;
    this.#activation.barrier.write(this.#group + name, null, -bytes - this.#overheadBytes);
    if (numberOf(name) === undefined) return;
    this.#appended.deleted();
    this.#writeMarks();
  }

  clear(...extra: unknown[]): void {
    const action = "delete values";
    this.#activation.assertActive(action);
    assertNoExtra(action, extra, "clear() for all, or delete(name) for each of entries(prefix)");
    if (this.#encoded.size <= MAX_CLEARED_ENTRIES) {
      this.#sorted = undefined;
      for (const name of this.#encoded.keys()) this.delete(name);
      return;
    }
    const freedBytes = this.#bytes + this.#encoded.size * this.#overheadBytes;
    this.#activation.barrier.clear(this.#group, -freedBytes);
    this.#encoded.clear();
    this.#sorted = undefined;
    this.#bytes = 0;
    this.#appended.cleared();
    this.#writeMarks();
  }

  /** Roughly the memory of an entry beside its name and value. Its key is also in an index. */
  get #overheadBytes(): number {
    return ENTRY_OVERHEAD_BYTES + 2 * this.#group.length;
  }

  #bytesOf(name: string): number {
    const text = this.#encoded.get(name);
    return text === undefined ? 0 : name.length + sizeOf(text);
  }

  /** A mark is no larger than the entry whose deletion causes it, so a full member accepts the change. */
  #writeMarks(): void {
    const { record, highWaterMark } = this.#appended.takeWrites(this.#encoded);
    const { barrier } = this.#activation;
    if (record !== undefined) {
      barrier.write(appendRecordOf(this.#group), record?.toString() ?? null);
    }
    if (highWaterMark !== undefined) barrier.write(APPEND_MARK, String(highWaterMark));
  }
}

/** Checks the argument of `entries`. Anything but an object is a prefix. */
function rangeOf(given: string | EntriesOptions | undefined): EntriesOptions {
  const action = "read entries";
  const options: EntriesOptions = typeof given === "object" && given !== null
    ? given
    : { prefix: given?.toString() };
  // The first page of a listing has no bounds yet, so those may be `undefined`.
  assertSelectors(action, options, ["prefix"], ["start", "startAfter", "end", "reverse", "limit"]);
  const { prefix, start, startAfter, end, reverse = false, limit = Infinity } = options;
  for (const [name, value] of Object.entries({ prefix, start, startAfter, end })) {
    if (value === undefined || typeof value === "string") continue;
    throw new TypeError(misuse(action, `'${name}' must be a string`, shown(value)));
  }
  assertBoolean(action, "reverse", reverse);
  if (limit !== Infinity) assertRange(action, "limit", limit, { type: "integer", min: 0 });
  return { prefix, start, startAfter, end, reverse, limit };
}
