import { synchronous } from "../../kit/pure/synchronous.ts";
import { misuse, withDefaults } from "../../kit/pure/options.ts";
import { type Kernel, kernel } from "../hash/_kernel.ts";
import type { HashFamily } from "../hash/family.ts";
import { xxh64 } from "../hash/xxh64.ts";
import { NotEnoughNodesError } from "../errors.ts";
import type { LookupKey } from "../key.ts";
import type { LookupOptions } from "../placement.ts";

/**
 * Converts keys, strings and names to word pairs with one hash family. The low word is stored in
 * `kernel.words[0]`.
 */
export class KeySpace {
  readonly kernel: Kernel = kernel();
  readonly family: HashFamily;
  /** Whether hashing stays inside the kernel. */
  readonly native: boolean;
  /** Whether hashes have 32 bits only. */
  readonly short: boolean;
  readonly #encoder = new TextEncoder();

  constructor(family: HashFamily) {
    assertFamily(family);
    this.family = family;
    this.native = family === xxh64;
    this.short = family.bits === 32;
  }

  /** High word of a ready hash, or of the hash of a string or a number. */
  high(key: LookupKey): number {
    if (typeof key === "string") {
      return this.native ? this.kernel.hashText(key) : this.split(this.hash(key));
    }
    if (typeof key !== "bigint") {
      if (Number.isSafeInteger(key)) return this.high(`${key}`);
      throw new (typeof key === "number" ? RangeError : TypeError)(invalidKey(key));
    }
    const high = this.split(key);
    if (!(high >= 0 && high <= 0xffff_ffff)) throw new RangeError(invalidKey(key));
    return high;
  }

  /**
   * Like {@link high}, scaled to 64 bits for algorithms that depend on a key's magnitude. A 32-bit
   * hash becomes the high word.
   */
  stretched(key: LookupKey): number {
    const high = this.high(key);
    if (!this.short) return high;
    const low = this.kernel.words[0]!;
    this.kernel.words[0] = 0;
    return low;
  }

  /** Hashes a string, truncated to the family's width. */
  hash(text: string): bigint {
    return this.cut(this.family.hash(this.#encoder.encode(text)));
  }

  cut(hash: bigint): bigint {
    return BigInt.asUintN(this.short ? 32 : 64, synchronous(hash));
  }

  split(value: bigint): number {
    this.kernel.words[0] = Number(value & 0xffff_ffffn);
    return Number(value >> 32n);
  }

  /** Hashes names into word pairs, low word first. */
  hashNames(names: readonly string[]): Uint32Array {
    const words = new Uint32Array(names.length * 2);
    for (const [i, name] of names.entries()) {
      const high = this.high(name);
      words[2 * i] = this.kernel.words[0]!;
      words[2 * i + 1] = high;
    }
    return words;
  }
}

function invalidKey(key: unknown): string {
  const rule = "'key' must be a string, a safe integer or a ready hash (an unsigned 64-bit bigint)";
  return misuse("look up owners", rule, key);
}

/** Throws unless it is a hash family. */
export function assertFamily(family: HashFamily): void {
  if (typeof family?.hash === "function" && [undefined, 32, 64].includes(family.bits)) return;
  throw new TypeError(
    misuse("place keys", "'hash' must be a hash family of 32 or 64 bits", family),
  );
}

/** Creates the key space for an algorithm whose only option is `hash`. */
export function hashOption(
  action: string,
  options: { readonly hash?: HashFamily },
): KeySpace {
  return new KeySpace(withDefaults(action, options, { hash: xxh64 }).hash);
}

/** Returns the number of owners for a lookup among `have` nodes; throws if there are too few. */
export function ownerCount(count: number, have: number, options?: LookupOptions): number {
  if (!Number.isInteger(count) || count < 0) {
    throw new RangeError(
      misuse("look up owners", "'count' must be a non-negative integer", count),
    );
  }
  for (const name in options) {
    if (name === "spreadZones" || name === "atMost") continue;
    throw new TypeError(misuse("look up owners", "its options are spreadZones and atMost", name));
  }
  if (count > have && options?.atMost !== true) throw new NotEnoughNodesError(count, have);
  return Math.min(count, have);
}
