/**
 * The collections of one partition, as its leader evaluates them against the end of its log.
 *
 * @module
 */
import { Queue } from "../../../../kit/pure/queue.ts";
import { KEEP_VALUE, type Write, writeOf } from "../../../store/core/change.ts";
import { current, type Now, type Outcome } from "../../../store/core/leader/evaluate.ts";
import { isCollectionKey } from "../../../store/core/keys.ts";
import type { LogTail } from "../../../store/core/leader/log_tail.ts";
import type { Operation, Value } from "../../../store/core/operation.ts";
import { Body, type BodyPlace, type Collection, type Inline, type Read } from "./collection.ts";
import {
  type Command,
  FAILURES,
  isQuery,
  type ListCommand,
  parseCommand,
  type SetCommand,
} from "./commands.ts";
import {
  executeOnList,
  growthOfPush,
  InlineList,
  type List,
  ListBody,
  type ListIds,
} from "./list.ts";
import {
  type BodyRef,
  hasBody,
  isOfSet,
  type ItemKey,
  itemPrefixOf,
  MAX_INLINE_ITEMS,
  MAX_INLINE_LENGTH,
  parseItemKey,
} from "./records.ts";
import { executeOnSet, InlineSet, type ScoredSet, SetBody } from "./set.ts";

/** The entries that a load visits before it yields. */
const SLICE_ENTRIES = 512;
/** Indexing an item takes about as long as visiting this many entries. */
const ITEM_WORK = 3;
/** A call deletes this many keys of garbage for each item that it brings, so that no load outruns the sweep. */
const SWEPT_PER_ITEM = 2;
/** While memory is full, capped pushes may add this much to a partition beyond what they drop. */
export const MAX_OVERDRAFT: number = 256 * 1024;

type Header = Pick<Value, "text" | "expiresAtMs">;

/** Keeps the bodies of a partition's large collections, and finds their garbage. */
export class Collections {
  /** The bodies that may have garbage. */
  readonly #littered = new Set<Body>();
  /** The keys that those have given up, and that may still be stored. They are deleted in this order. */
  readonly #garbage = new Queue<string>();
  readonly #tail: LogTail;
  readonly #read: Read;
  readonly #ids: ListIds;
  readonly #onGarbage: (headerKey: string) => void;
  /** By the key of their header. */
  readonly #bodies = new Map<string, Body>();
  /** No stored item has a later one. */
  #lastBody = 0;
  #overdraft = 0;

  /** @param onGarbage Called within a step of the leader, when {@link nextGarbage} has new work. */
  constructor(tail: LogTail, ids: ListIds, onGarbage: (headerKey: string) => void) {
    this.#ids = ids;
    this.#tail = tail;
    this.#read = (key) => tail.get(key).text;
    this.#onGarbage = onGarbage;
    // Expiry and `clear` delete headers as they do any entry of a store.
    tail.onDelete = (key) => {
      const body = this.#bodies.get(key);
      if (body === undefined) return;
      this.#bodies.delete(key);
      body.isDeleted = true;
      this.#noteGarbage(body);
    };
  }

  /** Whether a large collection exists. */
  get hasBodies(): boolean {
    return this.#bodies.size > 0;
  }

  /**
   * Indexes the items at the end of the log, and yields the work of each slice. Changes may commit
   * meanwhile, but new ones may write only headers.
   */
  *load(): Generator<number> {
    const tail = this.#tail;
    const found = new Map<string, Body>();
    const bodyOf = (item: ItemKey): Body => {
      const id = `${item.body} ${item.headerKey}`;
      if (!found.has(id)) found.set(id, this.#newBody(item.headerKey, item.body));
      return found.get(id)!;
    };
    const pending = new Set(tail.pendingKeys("").filter(isCollectionKey));
    for (const table of [...tail.replica.entries.tables.values()]) {
      if (!isCollectionKey(table.prefix)) continue;
      // A deletion moves the last entry into its slot, so a walk from the end misses none.
      for (let end = table.size; end > 0; end = Math.min(end, table.size)) {
        let work = 0;
        for (const start = Math.max(0, end - SLICE_ENTRIES); end > start; work++) {
          const key = table.keyAt(--end), item = parseItemKey(key);
          if (item === undefined) continue;
          if (pending.size > 0 && pending.has(key)) continue;
          bodyOf(item).load(item.name, isOfSet(table.prefix) ? table.textAt(end) : "");
          work += ITEM_WORK;
        }
        yield work;
      }
    }
    for (const key of pending) {
      const item = parseItemKey(key);
      if (item === undefined) continue;
      const body = bodyOf(item), text = this.#read(key);
      if (text !== null) body.load(item.name, text);
      if (belongsTo(this.#read(item.headerKey), item)) {
        body.lastChangeIndex = Math.max(body.lastChangeIndex, tail.pendingIndex(key));
      }
      yield ITEM_WORK;
    }
    for (const body of found.values()) {
      const header = tail.get(body.headerKey);
      if (bodyIn(header.text ?? "") === body.number) this.#adopt(body, header);
      else body.isDeleted = true;
      this.#noteGarbage(body);
      yield ITEM_WORK;
    }
  }

  /** The next keys that must be deleted. None is ever written again. A call may delete them first. */
  nextGarbage(): readonly string[] {
    const garbage = this.#garbage;
    while (this.#fillGarbage(1) > 0 && this.#read(garbage.at(0)!) === null) garbage.shift();
    return garbage.slice(0, this.#fillGarbage(SLICE_ENTRIES / 2));
  }

  /** Whether a call takes more memory. A capped push into a full list does not, within a bound. */
  grows({ key, text }: Operation): boolean {
    const command = commandOf(key, text);
    if (command?.type !== "add" && command?.type !== "push") return false;
    const collection: Collection = this.#open(key, this.#tail.get(key));
    if (command.type === "add") {
      return command.items.some((item) => (collection as ScoredSet).scoreOf(item) === undefined);
    }
    const growth = growthOfPush(collection as List, command);
    if (growth > 0 && this.#overdraft + growth > MAX_OVERDRAFT) return true;
    this.#overdraft += growth;
    return false;
  }

  /** No later change affects a collection. The position may be committed, or 0. */
  lastChangeOf(key: string): number {
    return Math.max(this.#tail.pendingIndex(key), this.#bodies.get(key)?.lastChangeIndex ?? 0);
  }

  /** Whether writes of these entries would affect a collection. */
  isAffectedBy(key: string, written: ReadonlySet<string>): boolean {
    if (written.has(key)) return true;
    const body = this.#bodies.get(key);
    if (body === undefined) return false;
    const prefix = itemPrefixOf(key, body.number);
    return written.values().some((one) =>
      one.startsWith(prefix) && belongsTo(body.header, parseItemKey(one)!)
    );
  }

  query({ key, text }: Operation, now: Now): string {
    const command = commandOf(key, text);
    if (command === undefined || !isQuery(command.type)) return FAILURES.malformed;
    const header = this.#currentHeader(key, now);
    if (command.type === "expiresAt") return header.text === null ? "" : String(header.expiresAtMs);
    return execute(key, this.#open(key, header), command, this.#ids, []);
  }

  /** The outcome must be appended, or this object is of no further use. */
  call({ key, text }: Operation, now: Now, isFull: boolean): Outcome {
    const command = commandOf(key, text);
    if (command === undefined || isQuery(command.type)) {
      return { writes: [], result: FAILURES.malformed };
    }
    if (!isFull) this.#overdraft = 0;
    const old = this.#currentHeader(key, now);
    const writes: Write[] = [];
    const collection = this.#open(key, old);
    const executed = execute(key, collection, command, this.#ids, writes);
    // Each replica keeps a result for retries, unless it is `null`. A handle takes that for 0.
    const result = command.type === "add" && executed === "0" ? null : executed;
    if (command.type === "delete" || collection.size === 0) {
      if (old.text !== null) writes.push([key, null]);
      return { writes, result, mayGoUnlogged: true };
    }
    const ttlMs = "ttlMs" in command ? command.ttlMs : undefined;
    const expiresAtMs = ttlMs === undefined ? old.expiresAtMs : now.wallMs + (ttlMs || Infinity);
    const stored = this.#storedForm(key, collection, writes), { header } = stored;
    if (stored instanceof Body) {
      stored.expiresAtMs = expiresAtMs;
      if (writes.length > 0) stored.lastChangeIndex = this.#tail.replica.log.lastIndex + 1;
    }
    if (header !== old.text) writes.push(writeOf(key, header, expiresAtMs));
    else if (expiresAtMs !== old.expiresAtMs) writes.push(writeOf(key, KEEP_VALUE, expiresAtMs));
    if (writes.length > 0 && (command.type === "push" || command.type === "add")) {
      const count = this.#fillGarbage(SWEPT_PER_ITEM * command.items.length);
      for (let i = 0; i < count; i++) writes.push([this.#garbage.shift(), null]);
    }
    return { writes, result, mayGoUnlogged: true };
  }

  /** Queues a number of keys of garbage, and returns how many of them there are. */
  #fillGarbage(count: number): number {
    const garbage = this.#garbage;
    while (garbage.size < count && this.#littered.size > 0) {
      const [body] = this.#littered;
      for (const key of body!.takeGarbage()) garbage.push(key);
      if (!body!.hasGarbage) this.#littered.delete(body!);
    }
    return Math.min(count, garbage.size);
  }

  /** Logs the expiry of a collection whose deadline has passed. */
  #currentHeader(key: string, now: Now): Header {
    const body = this.#bodies.get(key);
    return body !== undefined && body.expiresAtMs > now.expiryMs
      ? { text: body.header, expiresAtMs: body.expiresAtMs }
      : current(this.#tail, key, now);
  }

  #open(key: string, header: Header): Inline | Body {
    const { text } = header;
    if (text === null || !hasBody(text)) {
      return isOfSet(key) ? new InlineSet(text) : new InlineList(text);
    }
    // Files that were salvaged in part may have a header without items.
    return this.#bodies.get(key) ?? this.#adopt(this.#newBody(key, bodyIn(text)!), header);
  }

  /** Gives a collection a body once it has outgrown its header. */
  #storedForm(key: string, collection: Inline | Body, writes: Write[]): Collection {
    if (collection instanceof Body) {
      this.#noteGarbage(collection);
      return collection;
    }
    const { size } = collection;
    const header = size <= MAX_INLINE_ITEMS ? collection.header : undefined;
    if (header !== undefined && header.length <= MAX_INLINE_LENGTH) return { size, header };
    const body = collection.moveTo(this.#placeOf(key, this.#lastBody + 1), writes);
    this.#bodies.set(key, body);
    return body;
  }

  #placeOf(headerKey: string, body: number): BodyPlace {
    this.#lastBody = Math.max(this.#lastBody, body);
    return { headerKey, body, read: this.#read };
  }

  #newBody(headerKey: string, number: number): Body {
    const place = this.#placeOf(headerKey, number);
    return isOfSet(headerKey) ? new SetBody(place) : new ListBody(place);
  }

  #adopt(body: Body, { text, expiresAtMs }: Header): Body {
    body.adopt(text!);
    body.expiresAtMs = expiresAtMs;
    this.#bodies.set(body.headerKey, body);
    return body;
  }

  #noteGarbage(body: Body): void {
    if (!body.hasGarbage) return;
    this.#littered.add(body);
    this.#onGarbage(body.headerKey);
  }
}

/** The length of the longest item that a call pushes. */
export function longestItemIn({ key, text }: Operation): number {
  const command = commandOf(key, text);
  return command?.type === "push" ? Math.max(0, ...command.items.map(({ length }) => length)) : 0;
}

function commandOf(key: string, text: string | null): Command | undefined {
  return parseCommand(text ?? "", isOfSet(key) ? "set" : "list");
}

function bodyIn(header: string): number | undefined {
  return hasBody(header) ? (JSON.parse(header) as BodyRef).body : undefined;
}

/** Whether an item is one of those that a header refers to, and so is no garbage. */
function belongsTo(header: string | null, item: ItemKey): boolean {
  if (header === null || !hasBody(header)) return false;
  const { body, head } = JSON.parse(header) as BodyRef;
  return body === item.body && (head === undefined || Number(item.name) >= head);
}

function execute(
  key: string,
  collection: Collection,
  command: Command,
  ids: ListIds,
  writes: Write[],
): string {
  const { type } = command;
  if (type === "size" || type === "delete" || type === "touch") return String(collection.size);
  return isOfSet(key)
    ? executeOnSet(collection as ScoredSet, command as SetCommand, writes)
    : executeOnList(collection as List, command as ListCommand, ids, writes);
}
