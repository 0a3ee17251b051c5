/** An incremental hash. */
export interface HashStream {
  /** Feeds bytes; they may be changed afterwards. */
  write(bytes: Uint8Array): void;
  /** Returns the hash of all bytes so far, without ending the stream. */
  digest(): bigint;
}

/**
 * A named hash function. Every algorithm accepts one, and all members of a cluster must use the
 * same.
 *
 * It must be deterministic and uniformly distributed over all its bits.
 *
 * @example A custom hash function
 * ```ts
 * import { type HashFamily, rendezvous, xxh64 } from "@ck/cluster/shard";
 * import { assertEquals } from "@std/assert";
 *
 * const salted: HashFamily = {
 *   name: "xxh64+salt",
 *   hash: (bytes) => xxh64.hash(new Uint8Array([0x5a, ...bytes])),
 * };
 * const placement = rendezvous({ hash: salted }).place(["a", "b", "c"]);
 *
 * assertEquals(placement.hash.name, "xxh64+salt");
 * assertEquals(placement.owners("user:42", 3).length, 3);
 * ```
 */
export interface HashFamily {
  /** The family's name, which members use to compare settings. */
  readonly name: string;
  /**
   * Number of low bits in use: 32 or 64. A 32-bit hash must set it: without it, CRC-32 with
   * `multiprobe()` gives one of 20 nodes over three times its share.
   *
   * @default {64}
   */
  readonly bits?: 32 | 64;
  /** Hashes bytes to 0 … 2^bits − 1. Other values are truncated to their low bits. */
  hash(bytes: Uint8Array): bigint;
  /** Starts an empty stream whose digest equals `hash` of everything written. Optional: it makes ring tokens cheaper. */
  stream?(): HashStream;
}
