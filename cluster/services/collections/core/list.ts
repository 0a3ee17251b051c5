/**
 * Lists, and their commands.
 *
 * @module
 */
import { blankOf } from "../../../../kit/pure/blank.ts";
import { assert } from "../../../../kit/pure/assert.ts";
import { utf8Length } from "../../../../kit/pure/utf8_length.ts";
import type { Write } from "../../../store/core/change.ts";
import { Body, type BodyPlace, type Collection, type Inline } from "./collection.ts";
import {
  FAILURES,
  ITEM_OVERHEAD,
  type ListCommand,
  MAX_TAKEN_BYTES,
  MAX_TEXT_LENGTH,
} from "./commands.ts";
import type { BodyRef } from "./records.ts";

/** A command that drops more items moves the head past them, and leaves them as garbage. */
const MAX_DELETED_ITEMS = 256;
/** The header stays JSON, although it is split without being parsed. */
const SEPARATOR = ",\n";

/** Items are encoded values. */
export interface List extends Collection {
  /** Counts from the oldest item. `null` only if the files that it was salvaged from lacked it. */
  at(index: number): string | null;
  append(items: readonly string[], writes: Write[]): void;
  dropOldest(count: number, writes: Write[]): void;
}

/** A small list. */
export class InlineList implements List, Inline {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, null);
  #items: readonly string[];

  constructor(header: string | null) {
    this.#items = header === null ? [] : header.slice(1, -1).split(SEPARATOR);
  }

  get size(): number {
    return this.#items.length;
  }

  get header(): string {
    return `[${this.#items.join(SEPARATOR)}]`;
  }

  at(index: number): string {
    return this.#items[index]!;
  }

  append(items: readonly string[]): void {
    this.#items = this.#items.concat(items);
  }

  dropOldest(count: number): void {
    this.#items = this.#items.slice(count);
  }

  moveTo(place: BodyPlace, writes: Write[]): ListBody {
    const body = new ListBody(place);
    body.append(this.#items, writes);
    return body;
  }
}

/** A large list. Its items have consecutive sequence numbers, so its ends are all that a leader keeps. */
export class ListBody extends Body implements List {
  header: string = JSON.stringify({ body: this.number } satisfies BodyRef);
  /** The garbage begins here, and ends at `#garbageEnd`. */
  #first = 0;
  #garbageEnd = 0;
  #head = 0;
  #end = 0;

  get size(): number {
    return this.#end - this.#head;
  }

  get hasGarbage(): boolean {
    return this.#first < this.#garbageEnd || (this.isDeleted && this.size > 0);
  }

  load(name: string): void {
    const sequence = parseInt(name, 10);
    if (!Number.isSafeInteger(sequence)) return;
    this.#head = this.size === 0 ? sequence : Math.min(this.#head, sequence);
    this.#end = Math.max(this.#end, sequence + 1);
  }

  adopt(header: string): void {
    const { head = 0 } = JSON.parse(header) as BodyRef;
    this.header = header;
    if (this.size === 0) this.#head = head;
    this.#end = Math.max(this.#end, head);
    if (this.#head < head) this.#skipTo(head);
  }

  takeGarbage(): readonly string[] {
    if (this.isDeleted && this.size > 0) this.#skipTo(this.#end);
    const count = Math.min(MAX_DELETED_ITEMS, this.#garbageEnd - this.#first);
    return Array.from({ length: count }, () => this.#keyOf(this.#first++));
  }

  at(index: number): string | null {
    return this.read(this.#keyOf(this.#head + index));
  }

  append(items: readonly string[], writes: Write[]): void {
    for (const item of items) writes.push([this.#keyOf(this.#end++), item]);
  }

  dropOldest(count: number, writes: Write[]): void {
    assert(count <= this.size, "a list drops only items that it has");
    if (count === 0) return;
    // A load takes the lowest item for the head, unless the header names a later one.
    if (count > MAX_DELETED_ITEMS || this.#isHeadNamed) {
      this.#skipTo(this.#head + count);
      this.header = JSON.stringify({ body: this.number, head: this.#head } satisfies BodyRef);
    } else for (let i = 0; i < count; i++) writes.push([this.#keyOf(this.#head++), null]);
  }

  /** Whether garbage before the head is still stored. Its last key is deleted last. */
  get #isHeadNamed(): boolean {
    return this.#garbageEnd === this.#head && this.#head > 0 &&
      this.read(this.#keyOf(this.#head - 1)) !== null;
  }

  #skipTo(head: number): void {
    if (this.#first === this.#garbageEnd) this.#first = this.#head;
    this.#garbageEnd = this.#head = head;
  }

  #keyOf(sequence: number): string {
    return this.prefix + sequence;
  }
}

/** Returns the command's result. */
export function executeOnList(list: List, command: ListCommand, writes: Write[]): string {
  const { size } = list;
  switch (command.type) {
    case "push": {
      const { items, maxLength = Infinity } = command;
      const kept = items.length > maxLength ? items.slice(items.length - maxLength) : items;
      list.dropOldest(Math.max(0, size + kept.length - maxLength), writes);
      list.append(kept, writes);
      return String(list.size);
    }
    case "drop":
      list.dropOldest(Math.min(command.count, size), writes);
      return String(size - list.size);
    case "shift": {
      const items: string[] = [];
      let count = 0;
      for (let bytes = 0; count < Math.min(command.count, size); count++) {
        const item = list.at(count);
        bytes += ITEM_OVERHEAD + utf8Length(item ?? "");
        if (bytes > MAX_TAKEN_BYTES && count > 0) break;
        if (item !== null) items.push(item);
      }
      list.dropOldest(count, writes);
      return items.join("\n");
    }
    case "slice": {
      const { start, limit = Infinity, reverse } = command;
      const count = Math.min(limit, size - start);
      const items: string[] = [];
      for (let i = 0, length = count * ITEM_OVERHEAD; i < count; i++) {
        const item = list.at(reverse ? size - 1 - start - i : start + i);
        if ((length += item?.length ?? 0) > MAX_TEXT_LENGTH) return FAILURES.tooLarge;
        if (item !== null) items.push(item);
      }
      return items.join("\n");
    }
  }
}

/** The characters that a push adds, less those that it drops; `Infinity` if it makes the list longer. */
export function growthOfPush(list: List, command: ListCommand & { type: "push" }): number {
  const { items, maxLength = Infinity } = command;
  if (items.length > 0 && list.size < maxLength) return Infinity;
  return items.slice(Math.max(0, items.length - maxLength))
    .reduce((sum, item, i) => sum + item.length - (list.at(i)?.length ?? 0), 0);
}
