import { assertInteger, misuse } from "../../../kit/pure/options.ts";
import { kernel } from "../../../shard/hash/_kernel.ts";
import { md5 } from "../../../shard/hash/md5.ts";
import { MAX_PARTITIONS, type PartitionId } from "./partition_id.ts";

/** The hash function that maps keys to partitions. */
export type PartitionHash = "xxh64" | "md5";

/** Returns a key's partition. Strings are hashed as UTF-8. */
export type Partitioner = (key: string | Uint8Array) => PartitionId;

/**
 * Makes the function that tells the partition of a key. It is the same on every member, and must stay so for as long as there is data.
 *
 * `xxh64`: XXH64 with seed 0, all 64 bits, modulo the number of partitions. `md5`: the first 4 bytes of MD5, big endian, modulo the same:
 * as the Go ClusterKit and its clients do, and some ten times slower.
 *
 * @example Usage
 * ```ts ignore
 * const partition = partitioner(64, "md5");
 *
 * assertEquals(partition("user:123"), 48);
 * ```
 *
 * @param partitions How many there are: 1 to 4,096.
 * @param hash Which hash.
 * @throws {RangeError} If the number is out of range.
 * @throws {TypeError} If the hash is not known: any other would find wrong partitions.
 */
export function partitioner(partitions: number, hash: PartitionHash = "xxh64"): Partitioner {
  const action = "partition keys";
  assertInteger(action, "partitions", partitions, MAX_PARTITIONS);
  if (hash === "xxh64") return byXxh64(partitions);
  if (hash === "md5") return byMd5(partitions);
  throw new TypeError(misuse(action, "'hash' must be 'xxh64' or 'md5'", hash));
}

function byXxh64(partitions: number): Partitioner {
  const words = kernel();
  const { hashText } = words;
  const carry = 2 ** 32 % partitions;
  return (key) => {
    const high = typeof key === "string" ? hashText(key) : words.hashBytes(bytesOf(key));
    // Below 2^12 * 2^12 + 2^32: exact.
    return (high % partitions * carry + words.words[0]!) % partitions as PartitionId;
  };
}

function byMd5(partitions: number): Partitioner {
  const encoder = new TextEncoder();
  return (key) => {
    const bytes = typeof key === "string" ? encoder.encode(key) : bytesOf(key);
    return Number(md5.hash(bytes)) % partitions as PartitionId;
  };
}

function bytesOf(key: unknown): Uint8Array {
  if (key instanceof Uint8Array) return key;
  throw new TypeError(misuse("find a partition", "'key' must be a string or bytes", key));
}
