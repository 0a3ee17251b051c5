import type { Index } from "../../core/entry.ts";
import { ForeignStorageError, WalCorruptError } from "../../storage_error.ts";
import { BatchReader, saltOf } from "./batch.ts";
import type { Checksum } from "./checksum.ts";
import { storageIdText } from "./identity.ts";
import {
  decodeSegmentHeader,
  parseSegmentName,
  type SegmentHeader,
  WAL_VERSION,
} from "./segment.ts";
import type { WalOptions } from "./wal_contract.ts";

/** A segment opened for recovery. */
export interface OpenSegment {
  /** The file name. */
  readonly name: string;
  readonly header: SegmentHeader;
  readonly reader: BatchReader;
}

/**
 * Validates a segment's header and length.
 *
 * @throws {WalCorruptError} When the header is corrupt or mismatched, or the file is truncated.
 * @throws {ForeignStorageError} When the segment has another storage ID or version.
 */
export function openSegment(
  name: string,
  files: ReadonlyMap<string, Uint8Array>,
  { storageId }: WalOptions,
  checksums: readonly Checksum[],
): OpenSegment {
  const bytes = files.get(name)!;
  const named = parseSegmentName(name)!;
  const decoded = decodeSegmentHeader(bytes, checksums);
  if (decoded === undefined) throwCorrupt(name, 0, [named.firstIndex, 0], "its header is corrupt");
  const { header, checksum } = decoded;
  if (header.version !== WAL_VERSION) {
    throw new ForeignStorageError(name, "version", {
      found: `${header.version}`,
      wanted: `${WAL_VERSION}`,
    });
  }
  if (header.storageId.some((byte, i) => byte !== storageId[i])) {
    throw new ForeignStorageError(name, "storageId", {
      found: storageIdText(header.storageId),
      wanted: storageIdText(storageId),
    });
  }
  if (header.seq !== named.seq || header.firstIndex !== named.firstIndex) {
    throwCorrupt(name, 0, [named.firstIndex, 0], "its header belongs to another segment");
  }
  if (bytes.length < header.capacity) {
    throwCorrupt(
      name,
      bytes.length,
      [header.firstIndex, 0],
      "it is shorter than its preallocated size",
    );
  }
  return {
    name,
    header,
    reader: new BatchReader(bytes, checksum, saltOf(storageId, checksum)),
  };
}

/** Throws a {@link WalCorruptError}. */
export function throwCorrupt(
  file: string,
  offset: number,
  [firstIndex, lastIndex]: readonly [Index, Index],
  detail: string,
): never {
  throw new WalCorruptError({ file, offset, firstIndex, lastIndex, detail });
}
