/**
 * Lists, and their commands.
 *
 * @module
 */
import { blankOf } from "../../../../kit/pure/blank.ts";
import { assert } from "../../../../kit/pure/assert.ts";
import { crc32 } from "../../../../kit/pure/crc32.ts";
import { utf8Length } from "../../../../kit/pure/utf8_length.ts";
import type { Write } from "../../../store/core/change.ts";
import { Body, type BodyPlace, type Collection, type Inline } from "./collection.ts";
import {
  FAILURES,
  ITEM_OVERHEAD,
  type ListCommand,
  MAX_TAKEN_BYTES,
  MAX_TEXT_LENGTH,
  needsListIds,
} from "./commands.ts";
import { type BodyRef, hasBody } from "./records.ts";

/** A command that drops more items moves the head past them, and leaves them as garbage. */
const MAX_DELETED_ITEMS = 256;
/** The header stays JSON, although it is split without being parsed. */
const SEPARATOR = ",\n";
/** No item begins with a line break. */
const ID_START = '\n"';
/** A `page` ends with the item that reaches this length. */
const PAGE_LENGTH = 256 * 1024;
/** How much of an item goes into a `through`. */
const FINGERPRINT_LENGTH = 1_024;

/** Gives lists their ids. */
export interface ListIds {
  /** The cluster's id, or `undefined` while its protocol level has no ids of lists. */
  readonly cluster: string | undefined;
  /** Returns an id that no list has had. It has no spaces or quotes. */
  next(): string;
}

/** Items are encoded values. */
export interface List extends Collection {
  readonly id: string | undefined;
  /** The number of the oldest item. While the list has an id, no item's number changes or returns. */
  readonly firstNumber: number;
  identify(id: string): void;
  /** Counts from the oldest item. `null` only if the files that it was salvaged from lacked it. */
  at(index: number): string | null;
  append(items: readonly string[], writes: Write[]): void;
  dropOldest(count: number, writes: Write[]): void;
}

/** A small list. */
export class InlineList implements List, Inline {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, null);
  id: string | undefined;
  firstNumber: number = 0;
  #items: readonly string[];

  constructor(header: string | null) {
    let start = 1;
    if (header?.startsWith(ID_START, 1)) {
      const space = header.indexOf(" "), end = header.indexOf(SEPARATOR, space);
      this.id = header.slice(1 + ID_START.length, space);
      this.firstNumber = Number(header.slice(space + 1, end - 1));
      start = end + SEPARATOR.length;
    }
    this.#items = header === null ? [] : header.slice(start, -1).split(SEPARATOR);
  }

  get size(): number {
    return this.#items.length;
  }

  get header(): string {
    const id = this.id === undefined
      ? ""
      : `${ID_START}${this.id} ${this.firstNumber}"${SEPARATOR}`;
    return `[${id}${this.#items.join(SEPARATOR)}]`;
  }

  identify(id: string): void {
    this.id = id;
  }

  at(index: number): string {
    return this.#items[index]!;
  }

  append(items: readonly string[]): void {
    this.#items = this.#items.concat(items);
  }

  dropOldest(count: number): void {
    this.#items = this.#items.slice(count);
    if (this.id !== undefined) this.firstNumber += count;
  }

  moveTo(place: BodyPlace, writes: Write[]): ListBody {
    const body = new ListBody(place, this.firstNumber);
    if (this.id !== undefined) body.identify(this.id);
    body.append(this.#items, writes);
    return body;
  }
}

/** A large list. Its items have consecutive sequence numbers, so its ends are all that a leader keeps. */
export class ListBody extends Body implements List {
  #ref: BodyRef = { body: this.number };
  header: string = JSON.stringify(this.#ref);
  /** The garbage begins here, and ends at `#garbageEnd`. */
  #first = 0;
  #garbageEnd = 0;
  #head: number;
  #end: number;

  constructor(place: BodyPlace, firstNumber: number = 0) {
    super(place);
    this.#head = this.#end = firstNumber;
  }

  get id(): string | undefined {
    return this.#ref.id;
  }

  get firstNumber(): number {
    return this.#head;
  }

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
    const { head = 0 } = this.#ref = JSON.parse(header) as BodyRef;
    this.header = header;
    if (this.size === 0) this.#head = head;
    this.#end = Math.max(this.#end, head);
    if (this.#head < head) this.#skipTo(head);
  }

  identify(id: string): void {
    this.#update({ id });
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
      this.#update({ head: this.#head });
    } else for (let i = 0; i < count; i++) writes.push([this.#keyOf(this.#head++), null]);
  }

  /** Whether garbage before the head is still stored. Its last key is deleted last. */
  get #isHeadNamed(): boolean {
    return this.#garbageEnd === this.#head && this.#head > 0 &&
      this.read(this.#keyOf(this.#head - 1)) !== null;
  }

  #update(change: Partial<BodyRef>): void {
    this.#ref = { ...this.#ref, ...change };
    this.header = JSON.stringify(this.#ref);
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
export function executeOnList(
  list: List,
  command: ListCommand,
  ids: ListIds,
  writes: Write[],
): string {
  const { size } = list, { cluster } = ids;
  if (cluster === undefined && needsListIds(command.type)) return FAILURES.upgradePending;
  switch (command.type) {
    case "identify":
      if (list.id === undefined && size > 0) list.identify(ids.next());
      return "";
    case "peek":
      if (size === 0) return "";
      return list.id === undefined ? FAILURES.noId : peek(list, command.limit, cluster!);
    case "page":
      return page(list, command.cursor);
    case "dropThrough": {
      const index = parseInt(command.through, 10) - list.firstNumber;
      const isMatch = list.id !== undefined && index >= 0 && index < size &&
        command.through === throughOf(list, index, cluster!);
      if (isMatch) list.dropOldest(index + 1, writes);
      return String(size - list.size);
    }
    case "push": {
      // A full member must not grow, so only a new list gets an id here.
      if (size === 0 && cluster !== undefined) list.identify(ids.next());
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
        length += item?.length ?? 0;
        if (length > MAX_TEXT_LENGTH && count > 1) return FAILURES.tooLarge;
        if (item !== null) items.push(item);
      }
      return items.join("\n");
    }
  }
}

/** The oldest items that fit a result, and at least one, behind their `through`. */
function peek(list: List, limit: number, cluster: string): string {
  const lines = [""];
  let count = 0;
  for (let length = 0; count < list.size && lines.length <= Math.max(1, limit); count++) {
    const item = list.at(count);
    length += ITEM_OVERHEAD + (item?.length ?? 0);
    if (length > MAX_TEXT_LENGTH && lines.length > 1) break;
    if (item !== null) lines.push(item);
  }
  lines[0] = throughOf(list, count - 1, cluster);
  return lines.join("\n");
}

/**
 * Continues a read of the items that a list had at the first page, even if older ones have been removed
 * since. A cursor has the numbers of the next item and of the end, and those of one body only.
 */
function page(list: List, cursor: string): string {
  const { firstNumber, size } = list;
  // A small list fits one page.
  const body = list instanceof ListBody ? list.number : undefined;
  const [from, until, ofBody, id] = cursor === ""
    ? [firstNumber, firstNumber + size, body, list.id]
    : cursor.split(" ").map((word, i) => i < 3 ? Number(word) : word || undefined);
  if (ofBody !== body || (id ?? list.id) !== list.id) return "";
  const lines = [""], end = Math.min(Number(until), firstNumber + size);
  let next = Math.max(Number(from), firstNumber);
  for (let length = 0; next < end && length < PAGE_LENGTH; next++) {
    const item = list.at(next - firstNumber);
    length += ITEM_OVERHEAD + (item?.length ?? 0);
    if (item !== null) lines.push(item);
  }
  if (next < end) lines[0] = [next, end, body, list.id].join(" ");
  return lines.join("\n");
}

/** Names an item. A disk or database that goes back in time brings its number back, but hardly its checksum. */
function throughOf(list: List, index: number, cluster: string): string {
  const item = list.at(index) ?? "";
  const checksum = crc32(new TextEncoder().encode(item.length + item.slice(0, FINGERPRINT_LENGTH)));
  return `${list.firstNumber + index}-${list.id}-${cluster}-${checksum.toString(36)}`;
}

/** A list's header as a backup has it. Earlier releases can read that, and no `through` outlasts a restore. */
export function withoutId(header: string): string {
  if (hasBody(header)) return JSON.stringify({ ...JSON.parse(header), id: undefined });
  const list = new InlineList(header);
  list.id = undefined;
  return list.header;
}

/** The characters that a push adds, less those that it drops; `Infinity` if it makes the list longer. */
export function growthOfPush(list: List, command: ListCommand & { type: "push" }): number {
  const { items, maxLength = Infinity } = command;
  if (items.length > 0 && list.size < maxLength) return Infinity;
  return items.slice(Math.max(0, items.length - maxLength))
    .reduce((sum, item, i) => sum + item.length - (list.at(i)?.length ?? 0), 0);
}
