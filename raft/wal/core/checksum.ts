import { crc32, crc32c } from "../../../kit/pure/crc32.ts";

/** A checksum that a segment may be written with. */
export interface Checksum {
  /** The ID in the segment header: 1 is CRC-32C, 2 is zlib's CRC-32. */
  readonly id: 1 | 2;
  /** That of `bytes[start, end)`, going on from `before`. */
  compute(bytes: Uint8Array, start: number, end: number, before: number): number;
}

/** CRC-32C in plain code. */
export const castagnoli: Checksum = {
  id: 1,
  compute: (bytes, start, end, before) => crc32c(bytes, { start, end, before }),
};

/** CRC-32 in plain code. A driver may put the machine's own in its place, with the same id. */
export const ieee: Checksum = {
  id: 2,
  compute: (bytes, start, end, before) => crc32(bytes, { start, end, before }),
};
