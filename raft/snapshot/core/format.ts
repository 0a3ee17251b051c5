/**
 * The snapshot file format.
 *
 * ```txt
 *  0 u32 magic "CKSN"   4 u16 version   6 u16 0   8 u32 bytes of meta   12 u32 chunk bytes
 * 16 u32 CRC-32 of bytes 0 to 15 and of the meta   20 meta: JSON
 *    chunks: u32 length, u32 CRC-32 of the data, data. All but the last have the same length, so seeking needs no index
 *    footer: u32 0, u32 CRC-32 of the rest, u64 bytes of state, 32 bytes SHA-256 of the state
 * ```
 *
 * @module
 */
import type { ClusterConfig, SnapshotMeta } from "../../core/entry.ts";
import type { SnapshotDigest } from "../../log_store.ts";
import { ieee } from "../../wal/core/checksum.ts";
import { getU64, hex, setU64 } from "../../wal/core/segment.ts";

/** An incremental SHA-256 from `node:crypto` or `@noble/hashes`. */
export interface RunningHash {
  update(bytes: Uint8Array): unknown;
  /** Finalizes the hash. Call it once. */
  digest(): Uint8Array;
}

/** Computes the CRC-32 of `bytes`, continuing from `before`. */
export type Crc32 = (bytes: Uint8Array, before: number) => number;

/** CRC-32 in JavaScript. */
export function plainCrc32(bytes: Uint8Array, before: number): number {
  return ieee.compute(bytes, 0, bytes.length, before);
}

/** The current format version. */
export const SNAPSHOT_VERSION = 1;
/** The size of the fixed header before the metadata. */
export const SNAPSHOT_PREFIX_BYTES = 20;
export const CHUNK_HEADER_BYTES = 8;
export const FOOTER_BYTES = 48;
/** The maximum size of the metadata. */
export const MAX_META_BYTES = 2 ** 20;

const MAGIC = 0x4e53_4b43;

/** `<index>-<term>-<id>.snap`, numbers as 16 hexadecimal digits. */
export function snapshotFileName({ index, term, id }: SnapshotMeta): string {
  return `${hex(index)}-${hex(term)}-${id}.snap`;
}

/** Whether `name` is the file name of a complete snapshot. */
export function isSnapshotFileName(name: string): boolean {
  return /^[0-9a-f]{16}-[0-9a-f]{16}-[a-z0-9-]{1,64}\.snap$/.test(name);
}

/** Encodes the file header and metadata. */
export function encodeSnapshotHead(meta: SnapshotMeta, chunkBytes: number, crc: Crc32): Uint8Array {
  const { index, term, config, configIndex, id } = meta;
  const text = new TextEncoder().encode(JSON.stringify({ index, term, config, configIndex, id }));
  if (text.length > MAX_META_BYTES) {
    throw new RangeError(
      `Cannot write a snapshot as its meta may have at most ${MAX_META_BYTES} bytes: current value is ${text.length}`,
    );
  }
  const bytes = new Uint8Array(SNAPSHOT_PREFIX_BYTES + text.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC, true);
  view.setUint16(4, SNAPSHOT_VERSION, true);
  view.setUint32(8, text.length, true);
  view.setUint32(12, chunkBytes, true);
  bytes.set(text, SNAPSHOT_PREFIX_BYTES);
  view.setUint32(16, crc(text, crc(bytes.subarray(0, 16), 0)), true);
  return bytes;
}

/** Decodes the fixed header. @returns `undefined` if it is invalid. */
export function decodeSnapshotPrefix(
  bytes: Uint8Array,
):
  | { readonly version: number; readonly metaBytes: number; readonly chunkBytes: number }
  | undefined {
  if (bytes.length < SNAPSHOT_PREFIX_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, SNAPSHOT_PREFIX_BYTES);
  const metaBytes = view.getUint32(8, true);
  const chunkBytes = view.getUint32(12, true);
  if (view.getUint32(0, true) !== MAGIC || metaBytes > MAX_META_BYTES) return undefined;
  if (chunkBytes < 1 || chunkBytes > 2 ** 26) return undefined;
  return { version: view.getUint16(4, true), metaBytes, chunkBytes };
}

/** Decodes the metadata from a complete header. @returns `undefined` if it is corrupt. */
export function decodeSnapshotHead(head: Uint8Array, crc: Crc32): SnapshotMeta | undefined {
  const view = new DataView(head.buffer, head.byteOffset, head.length);
  const text = head.subarray(SNAPSHOT_PREFIX_BYTES);
  if (crc(text, crc(head.subarray(0, 16), 0)) !== view.getUint32(16, true)) return undefined;
  try {
    const meta = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(text));
    const { index, term, config, configIndex, id } = meta as SnapshotMeta;
    return { index, term, config: config as ClusterConfig, configIndex, id };
  } catch {
    return undefined;
  }
}

/** Encodes a chunk's length and checksum. */
export function encodeChunkHeader(data: Uint8Array, crc: Crc32): Uint8Array {
  const bytes = new Uint8Array(CHUNK_HEADER_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, data.length, true);
  view.setUint32(4, crc(data, 0), true);
  return bytes;
}

/** Encodes the footer with the snapshot's digest. */
export function encodeFooter({ sizeBytes, sha256 }: SnapshotDigest, crc: Crc32): Uint8Array {
  const bytes = new Uint8Array(FOOTER_BYTES);
  const view = new DataView(bytes.buffer);
  setU64(view, 8, sizeBytes);
  bytes.set(sha256, 16);
  view.setUint32(4, crc(bytes.subarray(8), 0), true);
  return bytes;
}

/** Decodes a footer. @returns `undefined` if it is corrupt. */
export function decodeFooter(bytes: Uint8Array, crc: Crc32): SnapshotDigest | undefined {
  if (bytes.length !== FOOTER_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, FOOTER_BYTES);
  if (view.getUint32(0, true) !== 0) return undefined;
  if (crc(bytes.subarray(8), 0) !== view.getUint32(4, true)) return undefined;
  return { sizeBytes: getU64(view, 8), sha256: bytes.slice(16) };
}

/** Returns the file size for `sizeBytes` of snapshot data. */
export function snapshotFileBytes(
  headBytes: number,
  sizeBytes: number,
  chunkBytes: number,
): number {
  const chunks = Math.ceil(sizeBytes / chunkBytes);
  return headBytes + sizeBytes + chunks * CHUNK_HEADER_BYTES + FOOTER_BYTES;
}
