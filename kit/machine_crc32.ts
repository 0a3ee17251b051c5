import * as zlib from "node:zlib";

/** CRC-32/IEEE of `bytes`, continuing from `before`, at several GB/s. It detects corruption, not tampering. */
export const crc32: (bytes: Uint8Array, before?: number) => number = zlib.crc32;
