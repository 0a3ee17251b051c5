/**
 * The batch format. A batch stores one `persist` effect atomically.
 *
 * ```txt
 *  0 u32 magic "CKBT"   4 u16 flags        6 u16 records
 *  8 u32 payload bytes 12 u32 chain: the previous batch's header checksum
 * 16 u64 batchSeq: increases by one per batch
 * 24 u64 durableSeq: the highest batch known to be durable when this one was formed
 * 32 u32 checksum of the payload
 * 36 u32 checksum of bytes 0 to 35, salted with the storage id. The next batch's `chain`
 * 40 records, zeros up to a multiple of 8
 * ```
 *
 * Separate checksums let recovery skip a corrupt payload and inspect later batches. The salt and
 * chain reject leftovers from another store or a recycled segment. `durableSeq` distinguishes
 * corruption from torn writes: a batch that a later one reports as durable cannot be torn.
 *
 * @module
 */
import type { Entry, Index } from "../../core/entry.ts";
import type { Persist } from "../../log_store.ts";
import type { Checksum } from "./checksum.ts";
import {
  ENTRY_HEADER_BYTES,
  MAX_RECORD_BYTES,
  readRecord,
  type WalRecord,
  writeEntry,
  writeRecord,
} from "./record.ts";
import { getU64, setU64 } from "./segment.ts";

export const BATCH_HEADER_BYTES = 40;

/** The maximum payload size of a batch. */
export const MAX_BATCH_BYTES = 64 * 2 ** 20;

/** The maximum number of records in a batch. */
export const MAX_BATCH_RECORDS = 0xffff;

/** Flags a segment's first batch, which repeats the state that must outlive earlier segments. */
export const RESTATED = 1;

/** The size of a batch that contains only a seal. */
export const SEAL_BYTES: number = BATCH_HEADER_BYTES + 16;

const MAGIC = 0x5442_4b43;

/** A batch's position in the chain. */
export interface BatchPosition {
  /** {@link RESTATED}, or 0. */
  readonly flags: number;
  /** The batch's sequence number. */
  readonly seq: number;
  /** The highest sequence number known to be durable. */
  readonly durableSeq: number;
  /** The previous batch's header checksum. */
  readonly chain: number;
}

/** The header of a batch. */
export interface BatchHeader extends BatchPosition {
  /** The number of records. */
  readonly records: number;
  /** The size of the records, without padding. */
  readonly payloadBytes: number;
  /** The checksum of the records. */
  readonly payloadCrc: number;
  /** The header checksum, which the next batch stores as `chain`. */
  readonly crc: number;
}

/** Returns a batch's size, including header and padding. */
export function batchBytes(payloadBytes: number): number {
  return BATCH_HEADER_BYTES + ((payloadBytes + 7) & ~7);
}

/**
 * Returns an upper bound on an effect's encoded size.
 *
 * @throws {RangeError} When the effect exceeds the limits of a batch.
 */
export function persistBytes(effect: Persist): number {
  let payload = 0;
  for (const { data } of effect.entries) payload += ENTRY_HEADER_BYTES + data.length;
  if (payload > MAX_BATCH_BYTES - 4 * MAX_RECORD_BYTES) {
    throw new RangeError(
      `Cannot write a batch as it may have at most ${MAX_BATCH_BYTES} bytes: current value is ${payload}`,
    );
  }
  if (effect.entries.length > MAX_BATCH_RECORDS - 4) {
    throw new RangeError(
      `Cannot write a batch as it may have at most ${
        MAX_BATCH_RECORDS - 4
      } entries: current value is ${effect.entries.length}`,
    );
  }
  const others = (effect.truncateFrom === undefined ? 0 : 1) +
    (effect.hardState === undefined ? 0 : 1) + (effect.snapshot === undefined ? 0 : 2);
  return batchBytes(payload + others * MAX_RECORD_BYTES);
}

/** Returns the records that precede and follow an effect's entries. */
export function recordsAround(
  { truncateFrom, hardState, snapshot, resetLog }: Persist,
): readonly [before: ControlRecord[], after: ControlRecord[]] {
  const before: ControlRecord[] = [], after: ControlRecord[] = [];
  if (truncateFrom !== undefined) before.push({ type: "truncate", fromIndex: truncateFrom });
  if (hardState !== undefined) after.push({ type: "hardState", hardState });
  if (snapshot !== undefined) {
    if (resetLog) before.push({ type: "truncate", fromIndex: 0 });
    (resetLog ? before : after).push({ type: "mark", mark: snapshot });
  }
  return [before, after];
}

type ControlRecord = Exclude<WalRecord, { type: "entry" }>;

/** Collects consecutive batches for one write. It grows and is reused, to avoid allocations. */
export class BatchBuffer {
  /** The backing array, valid up to `length`. */
  bytes: Uint8Array;
  /** A view of `bytes`. */
  view: DataView;
  /** Bytes in use. */
  length = 0;
  readonly #checksum: Checksum;
  readonly #salt: number;

  /**
   * @param checksum The segment's checksum algorithm.
   * @param salt The result of {@link saltOf}.
   * @param sizeBytes The initial capacity.
   */
  constructor(checksum: Checksum, salt: number, sizeBytes = 4096) {
    this.#checksum = checksum;
    this.#salt = salt;
    this.bytes = new Uint8Array(sizeBytes);
    this.view = new DataView(this.bytes.buffer);
  }

  /** Empties the buffer, and shrinks it if it is large. */
  clear(): void {
    this.length = 0;
    if (this.bytes.length <= 4 * 2 ** 20) return;
    this.bytes = new Uint8Array(4096);
    this.view = new DataView(this.bytes.buffer);
  }

  /** Appends a batch. @returns Its checksum. */
  append(
    position: BatchPosition,
    before: readonly ControlRecord[],
    entries: readonly Entry[],
    after: readonly ControlRecord[],
  ): number {
    let neededBytes = BATCH_HEADER_BYTES + 8 + (before.length + after.length) * MAX_RECORD_BYTES;
    for (const { data } of entries) neededBytes += ENTRY_HEADER_BYTES + data.length;
    this.#reserve(neededBytes);
    const start = this.length;
    let at = start + BATCH_HEADER_BYTES;
    for (const record of before) at = writeRecord(this, at, record);
    for (const entry of entries) at = writeEntry(this, at, entry);
    for (const record of after) at = writeRecord(this, at, record);
    const payloadStart = start + BATCH_HEADER_BYTES;
    const { bytes, view } = this;
    view.setUint32(start, MAGIC, true);
    view.setUint16(start + 4, position.flags, true);
    view.setUint16(start + 6, before.length + entries.length + after.length, true);
    view.setUint32(start + 8, at - payloadStart, true);
    view.setUint32(start + 12, position.chain, true);
    setU64(view, start + 16, position.seq);
    setU64(view, start + 24, position.durableSeq);
    view.setUint32(start + 32, this.#checksum.compute(bytes, payloadStart, at, 0), true);
    const crc = this.#checksum.compute(bytes, start, start + 36, this.#salt);
    view.setUint32(start + 36, crc, true);
    this.length = start + batchBytes(at - payloadStart);
    bytes.fill(0, at, this.length);
    return crc;
  }

  #reserve(neededBytes: number): void {
    const wanted = this.length + neededBytes;
    if (wanted <= this.bytes.length) return;
    const grown = new Uint8Array(Math.max(wanted, 2 * this.bytes.length));
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
    this.view = new DataView(grown.buffer);
  }
}

/** Returns the seed of header checksums, so that other stores' batches fail verification. */
export function saltOf(storageId: Uint8Array, checksum: Checksum): number {
  return checksum.compute(storageId, 0, storageId.length, 0);
}

/** Reads batches of one segment. */
export class BatchReader {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly #checksum: Checksum;
  readonly #salt: number;

  /**
   * @param bytes The segment.
   * @param checksum The segment's checksum algorithm.
   * @param salt The result of {@link saltOf}.
   */
  constructor(bytes: Uint8Array, checksum: Checksum, salt: number) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#checksum = checksum;
    this.#salt = salt;
  }

  /** Returns the valid header at `at`, if any. Its payload may be corrupt or truncated. */
  header(at: number): BatchHeader | undefined {
    if (at + BATCH_HEADER_BYTES > this.bytes.length) return undefined;
    const { view } = this;
    if (view.getUint32(at, true) !== MAGIC) return undefined;
    const crc = view.getUint32(at + 36, true);
    if (this.#checksum.compute(this.bytes, at, at + 36, this.#salt) !== crc) return undefined;
    return {
      flags: view.getUint16(at + 4, true),
      records: view.getUint16(at + 6, true),
      payloadBytes: view.getUint32(at + 8, true),
      chain: view.getUint32(at + 12, true),
      seq: getU64(view, at + 16),
      durableSeq: getU64(view, at + 24),
      payloadCrc: view.getUint32(at + 32, true),
      crc,
    };
  }

  /** Returns the size of the batch at `at`. */
  lengthAt(at: number): number {
    return batchBytes(this.view.getUint32(at + 8, true));
  }

  /** Decodes the records of the batch at `at`. @returns `undefined` if they are corrupt. */
  records(at: number, header: BatchHeader): readonly WalRecord[] | undefined {
    let from = at + BATCH_HEADER_BYTES;
    const end = from + header.payloadBytes;
    if (end > this.bytes.length) return undefined;
    if (this.#checksum.compute(this.bytes, from, end, 0) !== header.payloadCrc) return undefined;
    const records: WalRecord[] = [];
    while (from < end) {
      const read = readRecord(this, from, end);
      if (read === undefined) return undefined;
      records.push(read.record);
      from = read.end;
    }
    return records.length === header.records ? records : undefined;
  }

  /** Scans for valid headers at every 8-byte boundary from `from`. */
  *headersFrom(from: number): Generator<{ readonly at: number; readonly header: BatchHeader }> {
    for (let at = from; at + BATCH_HEADER_BYTES <= this.bytes.length; at += 8) {
      if (this.view.getUint32(at, true) !== MAGIC) continue;
      const header = this.header(at);
      if (header !== undefined) yield { at, header };
    }
  }
}

/** Returns the index of the first entry among `records`. */
export function firstEntryIndex(records: readonly WalRecord[]): Index | undefined {
  for (const record of records) if (record.type === "entry") return record.entry.index;
  return undefined;
}
