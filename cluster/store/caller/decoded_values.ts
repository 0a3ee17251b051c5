/**
 * Shares the frozen parts of a large value between reads that return the same text.
 * It saves most on Bun, where freezing an array costs more than parsing it.
 *
 * @module
 */
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { decodeShared, decodeValue } from "../values.ts";

/** A shorter text is decoded faster than it is read. */
export const MIN_SHARED_LENGTH: number = 4 * 1024;
export const MAX_SHARED_KEYS = 128;
/** To keep a value costs garbage collection, so it is tried after 4, 8, 16… misses, up to this interval. */
const MAX_INTERVAL = 64;

interface Entry {
  /** The reads since the last one that found its value here. */
  misses: number;
  /** It is weak, so that values that are no longer read take no memory. */
  kept: WeakRef<{ readonly text: string; readonly read: () => unknown }> | undefined;
}

/** The large values that one member or client has read repeatedly. */
export class DecodedValues {
  /** By key with its namespace, least recently read first. */
  readonly #entries = new Map<string, Entry>();

  /** Equals `decodeValue(text)`. */
  decode(namespace: string, name: string, text: string): unknown {
    if (text.length < MIN_SHARED_LENGTH) return decodeValue(text);
    const key = namespace + name;
    const entry = this.#entries.get(key) ?? { misses: 0, kept: undefined };
    this.#entries.delete(key);
    trimOldest(this.#entries.set(key, entry), MAX_SHARED_KEYS);
    const kept = entry.kept?.deref();
    if (kept?.text === text) {
      entry.misses = 0;
      return kept.read();
    }
    const misses = ++entry.misses;
    const isDue = misses >= 4 && ((misses & misses - 1) === 0 || misses % MAX_INTERVAL === 0);
    const read = isDue ? decodeShared(text) : undefined;
    entry.kept = read && new WeakRef({ text, read });
    return read ? read() : decodeValue(text);
  }
}
