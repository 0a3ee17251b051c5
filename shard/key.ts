import { misuse } from "../kit/pure/options.ts";
import { kernel } from "./hash/_kernel.ts";
import { xxh64 } from "./hash/xxh64.ts";

/**
 * A position in the key space: a ready hash, as an unsigned 64-bit integer. It is not hashed again,
 * so `BigInt(id)` puts all small ids on one node of a ring. Pass an id as a number or a string.
 */
export type Key = bigint;

/**
 * The key of a lookup. A string is hashed with the placement's family, and a safe integer is placed
 * like its decimal string. A bigint is a ready hash; see {@link Key}.
 */
export type LookupKey = string | number | Key;

/**
 * The key of a string: XXH64 of its UTF-8 bytes, the same as ckit's.
 *
 * @example Usage
 * ```ts
 * import { stringKey } from "@ck/cluster/shard";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(stringKey("wphd"), 0x70f1af794e2b8499n);
 * ```
 *
 * @param text The string to hash. A lone surrogate counts as U+FFFD.
 * @returns The key.
 * @throws {TypeError} If it is not a string.
 */
export function stringKey(text: string): Key {
  if (typeof text !== "string") throw invalidKeyError("a string", text);
  const words = kernel();
  return words.join(words.hashText(text));
}

/** Builds a key incrementally. */
export interface KeyBuilder {
  /**
   * Appends bytes, or the UTF-8 bytes of a string. They may be changed afterwards. Returns the builder itself.
   *
   * @throws {TypeError} If it is neither; nothing was appended.
   */
  write(chunk: Uint8Array | string): KeyBuilder;
  /** The key of everything written since the start or the last reset; does not reset. */
  key(): Key;
  /** Discards all input. Returns the builder itself. */
  reset(): KeyBuilder;
}

function invalidKeyError(rule: string, value: unknown): TypeError {
  return new TypeError(misuse("make a key", `it must be made of ${rule}`, value));
}

/**
 * Creates a key builder: a streaming XXH64, equal to ckit's for the same bytes.
 *
 * @example Usage
 * ```ts
 * import { keyBuilder, stringKey } from "@ck/cluster/shard";
 * import { assertEquals } from "@std/assert";
 *
 * const key = keyBuilder().write("tenant-1/").write("series-9").key();
 *
 * assertEquals(key, stringKey("tenant-1/series-9"));
 * ```
 *
 * @returns A builder with nothing written.
 */
export function keyBuilder(): KeyBuilder {
  const encoder = new TextEncoder();
  let stream = xxh64.stream!();
  const builder: KeyBuilder = {
    write(chunk) {
      const bytes = typeof chunk === "string" ? encoder.encode(chunk) : chunk;
      if (!(bytes instanceof Uint8Array)) throw invalidKeyError("bytes or a string", chunk);
      stream.write(bytes);
      return builder;
    },
    key: () => stream.digest(),
    reset() {
      stream = xxh64.stream!();
      return builder;
    },
  };
  return builder;
}
