import type { KeyHash } from "../../table/hash.ts";
import { END_CURSOR, type Table } from "../../table/table.ts";
import { type Change, expiresAtMsOf, KEEP_VALUE, type Write, writeOf } from "../change.ts";
import { namespaceOf } from "../keys.ts";
import type { Value } from "../operation.ts";
import { hiddenIn } from "./tombstones.ts";

interface Entries {
  readonly groups: ReadonlyMap<string, ReadonlySet<string>>;
  readonly tables: ReadonlyMap<string, Table>;
  peek(key: string): Value;
}

/** Reads the entries as they were at one moment, in pages, by keeping the old values of keys that change before they are read. */
export class PointInTime {
  readonly #entries: Entries;
  readonly #hash: KeyHash;
  /** The namespaces that are not completely read. The cursor is in the first. */
  readonly #namespaces: Set<string>;
  readonly #oldValues = new Map<string, Pick<Value, "text" | "position" | "expiresAtMs">>();
  readonly #isHidden: ReturnType<typeof hiddenIn>;
  #cursor = 0;

  /** @param tail Uncommitted changes, which the view shows as applied. */
  constructor(entries: Entries, hash: KeyHash, tail: readonly Change[] = []) {
    this.#entries = entries;
    this.#hash = hash;
    this.#isHidden = hiddenIn(entries, tail);
    this.#namespaces = new Set(entries.tables.keys());
    for (const change of tail) {
      for (const write of change.writes) {
        const [key, given] = write;
        const { text, position } = given === KEEP_VALUE
          ? this.#oldValues.get(key) ?? entries.peek(key)
          : { text: given, position: change.position };
        this.#oldValues.set(key, { text, position, expiresAtMs: expiresAtMsOf(write) });
      }
    }
  }

  get isDone(): boolean {
    return this.#namespaces.size + this.#oldValues.size === 0;
  }

  beforeWrite(key: string): void {
    const namespace = namespaceOf(key);
    if (!this.#namespaces.has(namespace) || this.#oldValues.has(key)) return;
    const isRead = namespace === this.#namespaces.values().next().value &&
      this.#hash(key, namespace.length) < this.#cursor;
    if (!isRead) this.#oldValues.set(key, this.#entries.peek(key));
  }

  /** About `maxBytes` of entries. Each is returned once, unless a tombstone hides it. */
  next(maxBytes: number): Write[] {
    const [namespace] = this.#namespaces;
    if (namespace === undefined) return this.#nextOldValues(maxBytes);
    const table = this.#entries.tables.get(namespace);
    const { slots, cursor } = table?.scan(this.#cursor, maxBytes) ??
      { slots: [], cursor: END_CURSOR };
    this.#cursor = cursor % END_CURSOR;
    if (cursor === END_CURSOR) this.#namespaces.delete(namespace);
    return slots.map((slot) =>
      writeOf(table!.keyAt(slot), table!.textAt(slot), table!.expiry.get(slot))
    )
      .filter(([key], at) =>
        !this.#oldValues.has(key) && !this.#isHidden(key, table!.positionAt(slots[at]!))
      );
  }

  #nextOldValues(maxBytes: number): Write[] {
    const writes: Write[] = [];
    for (const [key, { text, position, expiresAtMs }] of this.#oldValues) {
      this.#oldValues.delete(key);
      if (text !== null && !this.#isHidden(key, position)) {
        writes.push(writeOf(key, text, expiresAtMs));
      }
      if ((maxBytes -= key.length + (text?.length ?? 0)) <= 0) break;
    }
    return writes;
  }
}
