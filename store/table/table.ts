import { Buffer } from "node:buffer";
import { Arena, offsetOf } from "./arena.ts";
import { ExpiryIndex } from "./expiry_index.ts";
import type { KeyHash } from "./hash.ts";
import { writeUtf8 } from "../../kit/utf8.ts";

/** What an entry costs beside its key and value: slot, bucket, record header and spare capacity. */
export const ENTRY_OVERHEAD_BYTES = 72;
/** The cursor after the last page of a scan. */
export const END_CURSOR: number = 2 ** 32;

// A slot has four 32-bit and three 64-bit fields, in one buffer.
const INTS = 10, HASH = 0, NEXT = 1, KEY_BYTES = 2, VALUE_BYTES = 3;
const FLOATS = 5, ADDRESS = 2, POSITION = 3, LAST_USE = 4;
const MIN_CAPACITY = 4;
/** Resizing more entries blocks the event loop for tens of ms, so such a table shrinks later. */
const QUICK_RESIZE_SLOTS = 2 ** 17;

/**
 * A hash table of strings outside the JavaScript heap, which the garbage collector need not visit.
 * All its keys begin with `prefix`, which is not stored.
 *
 * Entries occupy the slots 0 to `size - 1`, so sampling is uniform. A slot number is valid until
 * the next deletion. Buckets are in hash order, so a scan cursor survives resizing and is valid on
 * every replica.
 */
export class Table {
  readonly prefix: string;
  readonly expiry: ExpiryIndex = new ExpiryIndex();
  readonly arena: Arena = new Arena((slot, address) =>
    this.#floats[slot * FLOATS + ADDRESS] = address
  );
  size: number = 0;
  /** Keys, values and {@link ENTRY_OVERHEAD_BYTES}. Equal on all replicas. */
  bytes: number = 0;
  readonly #hash: KeyHash;
  #ints = new Int32Array(MIN_CAPACITY * INTS);
  #floats = new Float64Array(this.#ints.buffer);
  #buckets = new Int32Array(2).fill(-1);
  #shift = 31;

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
      let slot = this.#buckets[hash >>> this.#shift]!;
      slot >= 0;
      slot = this.#ints[slot * INTS + NEXT]!
    ) {
      if (this.#ints[slot * INTS + HASH]! >>> 0 === hash) slots.push(slot);
    }
    return slots;
  }

  keyAt(slot: number): string {
    const keyBytes = this.#ints[slot * INTS + KEY_BYTES]!;
    return this.prefix +
      this.#read(slot, keyBytes < 0 ? "utf16le" : "latin1", 0, Math.abs(keyBytes));
  }

  textAt(slot: number, maxBytes: number = Infinity): string {
    return this.#read(
      slot,
      "utf8",
      Math.abs(this.#ints[slot * INTS + KEY_BYTES]!),
      Math.min(this.valueBytesAt(slot), maxBytes),
    );
  }

  valueBytesAt(slot: number): number {
    return this.#ints[slot * INTS + VALUE_BYTES]!;
  }

  bytesAt(slot: number): number {
    return ENTRY_OVERHEAD_BYTES + Math.abs(this.#ints[slot * INTS + KEY_BYTES]!) +
      this.valueBytesAt(slot);
  }

  /** The log position of the change that wrote the value. */
  positionAt(slot: number): number {
    return this.#floats[slot * FLOATS + POSITION]!;
  }

  lastUseAt(slot: number): number {
    return this.#floats[slot * FLOATS + LAST_USE]!;
  }

  markUsed(slot: number, tick: number): void {
    this.#floats[slot * FLOATS + LAST_USE] = tick;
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
    const address = this.#floats[slot * FLOATS + ADDRESS]!;
    const keyBytes = Math.abs(this.#ints[slot * INTS + KEY_BYTES]!);
    writeUtf8(this.arena.memoryOf(address), offsetOf(address) + keyBytes, text);
    this.#floats[slot * FLOATS + POSITION] = position;
    this.expiry.set(slot, expiresAtMs);
    return slot;
  }

  /** Deletes an entry. The last entry moves into its slot. */
  deleteAt(slot: number): void {
    const last = --this.size;
    this.#free(slot);
    this.#redirect(slot, this.#ints[slot * INTS + NEXT]!);
    if (slot !== last) {
      this.#redirect(last, slot);
      this.#ints.copyWithin(slot * INTS, last * INTS, (last + 1) * INTS);
      this.arena.setOwner(this.#floats[slot * FLOATS + ADDRESS]!, slot);
      this.expiry.set(slot, this.expiry.get(last));
    }
    this.expiry.set(last, Infinity);
    const slack = last > QUICK_RESIZE_SLOTS ? 16 : 3;
    if (last >= MIN_CAPACITY && last * slack * INTS < this.#ints.length) this.#resize();
  }

  /** The slots of about `maxBytes` from a cursor on, and the next cursor. The first cursor is 0. */
  scan(cursor: number, maxBytes: number): { slots: number[]; cursor: number } {
    const slots: number[] = [];
    let bucket = cursor >>> this.#shift;
    for (let bytes = 0; bucket < this.#buckets.length && bytes < maxBytes; bucket++) {
      for (let slot = this.#buckets[bucket]!; slot >= 0; slot = this.#ints[slot * INTS + NEXT]!) {
        if (this.#ints[slot * INTS + HASH]! >>> 0 < cursor) continue;
        slots.push(slot);
        bytes += this.bytesAt(slot);
      }
    }
    return { slots, cursor: bucket * 2 ** this.#shift };
  }

  #find(key: string, hash: number): number {
    const ints = this.#ints;
    let slot = this.#buckets[hash >>> this.#shift]!;
    while (slot >= 0 && !(ints[slot * INTS + HASH] === hash && this.#hasKey(slot, key))) {
      slot = ints[slot * INTS + NEXT]!;
    }
    return slot;
  }

  #hasKey(slot: number, key: string): boolean {
    const keyBytes = this.#ints[slot * INTS + KEY_BYTES]!;
    if (keyBytes < 0) return this.keyAt(slot) === key;
    if (keyBytes !== key.length - this.prefix.length) return false;
    const address = this.#floats[slot * FLOATS + ADDRESS]!;
    const memory = this.arena.memoryOf(address);
    for (let i = this.prefix.length, at = offsetOf(address); i < key.length; i++) {
      if (memory[at++] !== key.charCodeAt(i)) return false;
    }
    return true;
  }

  #read(
    slot: number,
    encoding: "utf8" | "utf16le" | "latin1",
    from: number,
    bytes: number,
  ): string {
    const address = this.#floats[slot * FLOATS + ADDRESS]!;
    const start = offsetOf(address) + from;
    return this.arena.memoryOf(address).toString(encoding, start, start + bytes);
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
    this.#floats[slot * FLOATS + ADDRESS] = address;
    this.#ints[slot * INTS + KEY_BYTES] = isWide ? -keyBytes : keyBytes;
    this.#ints[slot * INTS + VALUE_BYTES] = valueBytes;
    this.bytes += this.bytesAt(slot);
  }

  #free(slot: number): void {
    this.bytes -= this.bytesAt(slot);
    this.arena.free(this.#floats[slot * FLOATS + ADDRESS]!);
  }

  #addSlot(hash: number): number {
    if (this.size * INTS === this.#ints.length) this.#resize();
    const slot = this.size++;
    this.#ints[slot * INTS + HASH] = hash;
    this.#link(slot);
    return slot;
  }

  #link(slot: number): void {
    const bucket = this.#ints[slot * INTS + HASH]! >>> this.#shift;
    this.#ints[slot * INTS + NEXT] = this.#buckets[bucket]!;
    this.#buckets[bucket] = slot;
  }

  /** Makes whatever points at `slot` in its chain point at `target`. */
  #redirect(slot: number, target: number): void {
    const ints = this.#ints;
    const bucket = ints[slot * INTS + HASH]! >>> this.#shift;
    let previous = this.#buckets[bucket]!;
    if (previous === slot) return void (this.#buckets[bucket] = target);
    while (ints[previous * INTS + NEXT] !== slot) previous = ints[previous * INTS + NEXT]!;
    ints[previous * INTS + NEXT] = target;
  }

  #resize(): void {
    const capacity = Math.ceil(this.size * 1.5);
    const ints = new Int32Array(capacity * INTS);
    ints.set(this.#ints.subarray(0, this.size * INTS));
    this.#ints = ints;
    this.#floats = new Float64Array(ints.buffer);
    this.expiry.shrink(capacity);
    if (Math.clz32(capacity) === this.#shift) return;
    this.#shift = Math.clz32(capacity);
    this.#buckets = new Int32Array(2 ** (32 - this.#shift)).fill(-1);
    for (let slot = 0; slot < this.size; slot++) this.#link(slot);
  }
}
