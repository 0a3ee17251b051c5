/** A value, and the change that made it. */
export interface Entry {
  readonly text: string;
  readonly position: number;
}

/** How the keys of one group begin. No store has such keys, and no other group. */
export function groupOf(...parts: readonly string[]): string {
  return `\0${JSON.stringify(parts)}\0`;
}

/** Bytes that an entry counts for, nearly: texts are mostly ASCII. */
export function bytesOfEntry(key: string, text: string | null | undefined): number {
  return typeof text === "string" ? key.length + text.length + 16 : 0;
}

/** The confirmed values of one partition. */
export class Entries {
  readonly #all = new Map<string, { text: string; position: number }>();
  readonly #groups = new Map<string, Set<string>>();
  #bytes = 0;

  get size(): number {
    return this.#all.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** To be read at once: the next write changes it. */
  get(key: string): Entry | undefined {
    return this.#all.get(key);
  }

  /** The keys of now: all, or those of a group. */
  keys(group?: string): readonly string[] {
    return [...group === undefined ? this.#all.keys() : this.#groups.get(group) ?? []];
  }

  /** `null` deletes. */
  set(key: string, text: string | null, position: number): void {
    const before = this.#all.get(key);
    this.#bytes += bytesOfEntry(key, text) - bytesOfEntry(key, before?.text);
    if (before !== undefined && text !== null) {
      before.text = text;
      before.position = position;
      return;
    }
    if (text === null) this.#all.delete(key);
    else this.#all.set(key, { text, position });
    if (key.charCodeAt(0) !== 0) return;
    const group = key.slice(0, key.indexOf("\0", 1) + 1);
    const keys = this.#groups.get(group) ?? new Set();
    if (text === null) keys.delete(key);
    else keys.add(key);
    if (keys.size === 0) this.#groups.delete(group);
    else this.#groups.set(group, keys);
  }

  clear(): void {
    this.#all.clear();
    this.#groups.clear();
    this.#bytes = 0;
  }
}
