import * as zlib from "node:zlib";
import { crc32 as scripted } from "./pure/crc32.ts";

/** A JavaScript fallback for Node 22.0 and 22.1, which lack `zlib.crc32`. */
export function scriptedCrc32(bytes: Uint8Array, before: number = 0): number {
  return scripted(bytes, { before });
}

/**
 * CRC-32/IEEE of `bytes`, continuing from `before`. It detects corruption, not tampering. With zlib
 * it runs at several GB/s. Bun 1.4's rejects an undefined `before`.
 */
export const crc32: (bytes: Uint8Array, before?: number) => number =
  typeof zlib.crc32 === "function"
    ? (bytes, before = 0) => zlib.crc32(bytes, before)
    : scriptedCrc32;
