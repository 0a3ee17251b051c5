/**
 * Numbers an object's appended entries, so that no name is used twice.
 *
 * The highest name in storage usually tells the next. If that entry was deleted and others remain, a
 * record of the object holds its number. If none remains, the partition's high-water mark covers it,
 * so that an empty object leaves nothing behind.
 *
 * @module
 */
import type { AppendMarks } from "../engine/data.ts";

const APPENDED = /^#\d{15}$/;
/** Only `set` can store a higher name. It stays in its object's record, or it would use up the names of others. */
const MAX_HIGH_WATER_MARK = 10 ** 14;

/** The number in an appended entry's name. Any other name has none. */
export function numberOf(name: string): number | undefined {
  return APPENDED.test(name) ? Number(name.slice(1)) : undefined;
}

function nameOf(number: number): string {
  return `#${String(number).padStart(15, "0")}`;
}

/** The appended entries that an object has stored. */
export interface StoredAppends {
  count: number;
  highest: number;
}

/** The marks that must be written. `null` deletes the object's record. */
export interface MarkWrites {
  readonly record?: number | null;
  readonly highWaterMark?: number;
}

/** The appended names of one activation. */
export class AppendedNames {
  #count: number;
  #last: number;
  #record: number | null;
  #highWaterMark: number;

  constructor({ count, highest }: StoredAppends, { record, highWaterMark }: AppendMarks) {
    this.#count = count;
    this.#last = Math.max(count > 0 ? highest : highWaterMark, record ?? 0);
    this.#record = record;
    this.#highWaterMark = highWaterMark;
  }

  /** @throws {RangeError} After the highest possible name. */
  get next(): string {
    const name = nameOf(this.#last + 1);
    if (APPENDED.test(name)) return name;
    throw new RangeError(`Cannot append a value as no name follows #${this.#last}`);
  }

  added(number: number): void {
    this.#count++;
    this.#last = Math.max(this.#last, number);
  }

  deleted(): void {
    this.#count--;
  }

  cleared(): void {
    this.#count = 0;
  }

  /** Returns what the change of the last write must also store. */
  takeWrites(names: { has(name: string): boolean }): MarkWrites {
    const last = this.#last;
    const isShared = this.#count === 0 && last <= MAX_HIGH_WATER_MARK;
    const record = isShared || names.has(nameOf(last)) ? null : last;
    const writes = {
      ...(record !== this.#record && { record }),
      ...(isShared && last > this.#highWaterMark && { highWaterMark: last }),
    };
    this.#record = record;
    this.#highWaterMark = writes.highWaterMark ?? this.#highWaterMark;
    return writes;
  }
}
