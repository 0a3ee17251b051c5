import { Buffer } from "node:buffer";
import { blankOf } from "../../../kit/pure/blank.ts";
import { Arena, offsetOf } from "./arena.ts";
import { Buckets } from "./buckets.ts";
import { ExpiryIndex } from "./expiry_index.ts";
import type { KeyHash } from "./hash.ts";
import { ADDRESS, HASH, KEY_BYTES, LAST_USE, NEXT, POSITION, Slots, VALUE_BYTES } from "./slots.ts";
import { readUtf8, writeUtf8 } from "../../../kit/utf8.ts";

/** What an entry costs beside its key and value: slot, bucket, record header and spare capacity. */
export const ENTRY_OVERHEAD_BYTES = 72;
/** The cursor after the last page of a scan. */
export const END_CURSOR: number = 2 ** 32;

const MIN_CAPACITY = 4;

/**
 * A hash table of strings outside the JavaScript heap, which the garbage collector need not visit.
 * All its keys begin with `prefix`, which is not stored.
 *
 * Entries occupy the slots 0 to `size - 1`, so sampling is uniform. A slot number is valid until
 * the next deletion. Buckets are in hash order, so a scan cursor survives resizing and is valid on
 * every replica. No call copies or rehashes all entries of a large table.
 */
export class Table {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly prefix: string;
  readonly expiry: ExpiryIndex = new ExpiryIndex();
  readonly arena: Arena = new Arena((slot, address) =>
    this.#slots.setFloat(slot, ADDRESS, address)
  );
  size: number = 0;
  /** Keys, values and {@link ENTRY_OVERHEAD_BYTES}. Equal on all replicas. */
  bytes: number = 0;
  readonly #hash: KeyHash;
  readonly #slots = new Slots(MIN_CAPACITY);
  readonly #buckets = new Buckets(this.#slots);
  /** No entry is larger. */
  #maxEntryBytes = 0;

  constructor(prefix: string, hash: KeyHash) {
    this.prefix = prefix;
    this.#hash = hash;
  }

  /** The slot of a key, or -1. */
  find(key: string): number {
    return this.#find(key, this.#hash(key, this.prefix.length) | 0);
  }

  /** The slots of the keys with this hash, which is unsigned like a cursor. */
  slotsOf(hash: number): number[] {
    const slots: number[] = [];
    for (
      let slot = this.#buckets.head(hash);
      slot >= 0;
      slot = this.#slots.int(slot, NEXT)
    ) {
      if (this.#slots.int(slot, HASH) >>> 0 === hash) slots.push(slot);
    }
    return slots;
  }

  keyAt(slot: number): string {
    const keyBytes = this.#slots.int(slot, KEY_BYTES);
    const address = this.#slots.float(slot, ADDRESS), start = offsetOf(address);
    return this.prefix + this.arena.memoryOf(address)
      .toString(keyBytes < 0 ? "utf16le" : "latin1", start, start + Math.abs(keyBytes));
  }

  /** Whether a key begins with `start`, which includes the table's prefix. */
  keyStartsWith(slot: number, start: string): boolean {
    const keyBytes = this.#slots.int(slot, KEY_BYTES);
    if (keyBytes < 0) return this.keyAt(slot).startsWith(start);
    return keyBytes >= start.length - this.prefix.length && this.#hasLatin1(slot, start);
  }

  textAt(slot: number, maxBytes: number = Infinity): string {
    const address = this.#slots.float(slot, ADDRESS);
    const start = offsetOf(address) + Math.abs(this.#slots.int(slot, KEY_BYTES));
    const end = start + Math.min(this.valueBytesAt(slot), maxBytes);
    return readUtf8(this.arena.memoryOf(address), start, end);
  }

  valueBytesAt(slot: number): number {
    return this.#slots.int(slot, VALUE_BYTES);
  }

  bytesAt(slot: number): number {
    return ENTRY_OVERHEAD_BYTES + Math.abs(this.#slots.int(slot, KEY_BYTES)) +
      this.valueBytesAt(slot);
  }

  /** The log position of the change that wrote the value. */
  positionAt(slot: number): number {
    return this.#slots.float(slot, POSITION);
  }

  lastUseAt(slot: number): number {
    return this.#slots.float(slot, LAST_USE);
  }

  markUsed(slot: number, tick: number): void {
    this.#slots.setFloat(slot, LAST_USE, tick);
  }

  /** Inserts or replaces an entry, and returns its slot. `text` must be well-formed; a key need not be. */
  set(key: string, text: string, position: number, expiresAtMs: number): number {
    const hash = this.#hash(key, this.prefix.length) | 0;
    const valueBytes = Buffer.byteLength(text);
    let slot = this.#find(key, hash);
    if (slot < 0) this.#allocate(slot = this.#addSlot(hash), key, valueBytes);
    else if (this.valueBytesAt(slot) !== valueBytes) {
      this.#free(slot);
      this.#allocate(slot, key, valueBytes);
    }
    const address = this.#slots.float(slot, ADDRESS);
    const keyBytes = Math.abs(this.#slots.int(slot, KEY_BYTES));
    writeUtf8(this.arena.memoryOf(address), offsetOf(address) + keyBytes, text);
    this.#slots.setFloat(slot, POSITION, position);
    this.expiry.set(slot, expiresAtMs);
    return slot;
  }

  /** Deletes an entry. The last entry moves into its slot. */
  deleteAt(slot: number): void {
    const last = --this.size;
    this.#free(slot);
    this.#buckets.redirect(slot, this.#slots.int(slot, NEXT));
    if (slot !== last) {
      this.#buckets.redirect(last, slot);
      this.#slots.copy(last, slot);
      this.arena.setOwner(this.#slots.float(slot, ADDRESS), slot);
      this.expiry.set(slot, this.expiry.get(last));
    }
    this.expiry.set(last, Infinity);
    this.#buckets.step();
    if (last >= MIN_CAPACITY && last * 3 < this.#slots.capacity) this.#resize();
  }

  /** The slots of about `maxBytes` from a cursor on, and the next cursor. The first cursor is 0. */
  scan(cursor: number, maxBytes: number): { slots: number[]; cursor: number } {
    const slots: number[] = [];
    let next = cursor;
    for (let bytes = 0; next < END_CURSOR && bytes < maxBytes; next = this.#buckets.after(next)) {
      for (let slot = this.#buckets.head(next); slot >= 0; slot = this.#slots.int(slot, NEXT)) {
        if (this.#slots.int(slot, HASH) >>> 0 < cursor) continue;
        slots.push(slot);
        bytes += this.bytesAt(slot);
      }
    }
    return { slots, cursor: next };
  }

  /** Up to `limit` slots of entries larger than `bytes`. It scans only if the table has had one since its last scan. */
  slotsAbove(bytes: number, limit: number): number[] {
    const slots: number[] = [];
    if (this.#maxEntryBytes <= bytes) return slots;
    let maxBytes = 0;
    for (let slot = 0; slot < this.size; slot++) {
      if (slots.length >= limit) return slots;
      maxBytes = Math.max(maxBytes, this.bytesAt(slot));
      if (this.bytesAt(slot) > bytes) slots.push(slot);
    }
    this.#maxEntryBytes = maxBytes;
    return slots;
  }

  #find(key: string, hash: number): number {
    const slots = this.#slots;
    let slot = this.#buckets.head(hash);
    while (slot >= 0 && !(slots.int(slot, HASH) === hash && this.#hasKey(slot, key))) {
      slot = slots.int(slot, NEXT);
    }
    return slot;
  }

  #hasKey(slot: number, key: string): boolean {
    const keyBytes = this.#slots.int(slot, KEY_BYTES);
    if (keyBytes < 0) return this.keyAt(slot) === key;
    return keyBytes === key.length - this.prefix.length && this.#hasLatin1(slot, key);
  }

  #hasLatin1(slot: number, key: string): boolean {
    const address = this.#slots.float(slot, ADDRESS);
    const memory = this.arena.memoryOf(address);
    for (let i = this.prefix.length, at = offsetOf(address); i < key.length; i++) {
      if (memory[at++] !== key.charCodeAt(i)) return false;
    }
    return true;
  }

  /** Allocates the record and writes its key: as Latin-1, or as UTF-16 with a negative size. */
  #allocate(slot: number, key: string, valueBytes: number): void {
    let bits = 0;
    for (let i = this.prefix.length; i < key.length; i++) bits |= key.charCodeAt(i);
    const isWide = bits > 0xff;
    const keyBytes = (key.length - this.prefix.length) * (isWide ? 2 : 1);
    const address = this.arena.allocate(slot, keyBytes + valueBytes);
    const memory = this.arena.memoryOf(address);
    for (let i = this.prefix.length, at = offsetOf(address); i < key.length; i++) {
      memory[at++] = key.charCodeAt(i);
      if (isWide) memory[at++] = key.charCodeAt(i) >> 8;
    }
    this.#slots.setFloat(slot, ADDRESS, address);
    this.#slots.setInt(slot, KEY_BYTES, isWide ? -keyBytes : keyBytes);
    this.#slots.setInt(slot, VALUE_BYTES, valueBytes);
    const bytes = this.bytesAt(slot);
    this.bytes += bytes;
    if (bytes > this.#maxEntryBytes) this.#maxEntryBytes = bytes;
  }

  #free(slot: number): void {
    this.bytes -= this.bytesAt(slot);
    this.arena.free(this.#slots.float(slot, ADDRESS));
  }

  #addSlot(hash: number): number {
    this.#buckets.step();
    if (this.size === this.#slots.capacity) this.#resize();
    const slot = this.size++;
    this.#slots.setInt(slot, HASH, hash);
    this.#buckets.link(slot);
    return slot;
  }

  #resize(): void {
    const capacity = Math.ceil(this.size * 1.5);
    this.#slots.resize(capacity);
    this.#buckets.resize(this.size);
    this.expiry.shrink(capacity);
  }
}
