import { crc32, crc32c } from "../../../kit/pure/crc32.ts";

/** A segment's checksum algorithm. */
export interface Checksum {
  /** The ID in the segment header: 1 is CRC-32C, 2 is zlib's CRC-32. */
  readonly id: 1 | 2;
  /** Returns the checksum of `bytes[start, end)`, continuing from `before`. */
  compute(bytes: Uint8Array, start: number, end: number, before: number): number;
}

/** CRC-32C in JavaScript. */
export const castagnoli: Checksum = {
  id: 1,
  compute: (bytes, start, end, before) => crc32c(bytes, { start, end, before }),
};

/** CRC-32 in JavaScript. A driver may substitute a native implementation with the same ID. */
export const ieee: Checksum = {
  id: 2,
  compute: (bytes, start, end, before) => crc32(bytes, { start, end, before }),
};
