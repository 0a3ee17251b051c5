import { assert } from "../../../../kit/pure/assert.ts";
import { maxUtf8Length, utf8Length } from "../../../../kit/pure/utf8_length.ts";
import type { Member } from "./ordered_set.ts";
import type { Queue } from "./queue.ts";
import type { QueueIndex } from "./queue_index.ts";
import { encodeListed, KIND } from "./records.ts";
import type { LeaderState } from "./transaction.ts";

const LIST = "events";
const DEFAULT_MAX_EVENTS = 10_000;
const MAX_ENTRY_EVENTS = 100;
const MAX_ENTRY_LENGTH = 64 * 1024;
const MAX_PAGE_EVENTS = 1_000;
const MAX_PAGE_LENGTH = 1024 * 1024;
/** An estimate of an entry's memory beyond its write. */
const ENTRY_OVERHEAD_BYTES = 160;

/** An id like those of a Redis stream, and the names and values of the fields in turn. */
export type QueueEvent = [id: string, fields: string[]];

/** Sets the memory of an entry of events. 0 forgets it. */
export function countEvents(
  leader: LeaderState,
  index: QueueIndex,
  name: string,
  bytes: number,
): void {
  const addedBytes = bytes - (index.eventSizes.get(name) ?? 0);
  if (bytes > 0) index.eventSizes.set(name, bytes);
  else index.eventSizes.delete(name);
  index.eventBytes += addedBytes;
  leader.eventBytes += addedBytes;
}

/**
 * The events of a queue within a transaction. An id is a time and a number. A queue's numbers are
 * consecutive, and neither part ever falls, so a reader's cursor is valid at each leader.
 */
export class EventStream {
  readonly #queue: Queue;
  /** As JSON. */
  #pending: string[] = [];
  #firstPending = 0;
  #maxEvents = Infinity;

  constructor(queue: Queue) {
    this.#queue = queue;
  }

  /** No existing event has a greater id, and all later ones will. */
  get lastId(): string {
    const { leader } = this.#queue.transaction;
    if (this.#pending.length > 0) {
      return `${leader.lastEventMs}-${this.#firstPending + this.#pending.length - 1}`;
    }
    const last = this.#queue.list(LIST).last;
    return last === undefined ? "0-0" : `${last.score}-${last.order}`;
  }

  /** @param fields Names and values in turn. */
  emit(event: string, ...fields: string[]): void {
    const { leader, now } = this.#queue.transaction;
    if (this.#pending.length === 0) {
      this.#firstPending = (this.#queue.list(LIST).last?.order ?? leader.lastOrder) + 1;
      leader.lastEventMs = Math.max(leader.lastEventMs, now.wallMs);
    }
    leader.lastOrder = Math.max(leader.lastOrder, this.#firstPending + this.#pending.length);
    const text = JSON.stringify([event, ...fields]);
    this.#queue.transaction.spend(maxUtf8Length(text));
    this.#pending.push(text);
  }

  /** Lowers the queue's limit for this transaction. */
  limit(maxEvents: number): void {
    this.#maxEvents = Math.min(this.#maxEvents, maxEvents);
  }

  /** Stores the new events. They make room, but are never trimmed before a reader could get them. */
  flush(): void {
    const pending = this.#pending;
    if (pending.length === 0) return;
    const queue = this.#queue;
    const configured = Number(queue.meta["opts.maxLenEvents"] ?? NaN);
    const maxEvents = Math.min(this.#maxEvents, configured >= 0 ? configured : DEFAULT_MAX_EVENTS);
    const last = queue.list(LIST).last;
    if (last !== undefined && isPlaceholder(last)) this.#delete(last);
    let entries = pending.length + 1;
    this.#trim(maxEvents - pending.length, () => entries-- > 0 || queue.transaction.mayVisit());
    for (let from = 0, to = 0; from < pending.length; from = to) {
      const end = Math.min(pending.length, from + MAX_ENTRY_EVENTS);
      for (let length = 0; to < end && length < MAX_ENTRY_LENGTH;) length += pending[to++]!.length;
      const { lastEventMs } = queue.transaction.leader;
      this.#store(lastEventMs, this.#firstPending + from, pending.slice(from, to));
    }
    this.#pending = [];
  }

  /** Deletes whole entries, as long as `maxEvents` are left. */
  trim(maxEvents: number): { readonly count: number; readonly hasMore: boolean } {
    this.flush();
    let hasMore = false;
    const count = this.#trim(maxEvents, () => !(hasMore = !this.#queue.transaction.mayVisit()));
    return { count, hasMore };
  }

  /**
   * Deletes the oldest stored entry, unless it is newer than `beforeMs`. The last one leaves an entry
   * without events, so that later ids still rise.
   *
   * @returns Whether it has.
   */
  dropOldest(beforeMs: number): boolean {
    const { first, size } = this.#queue.list(LIST);
    if (first === undefined || first.score > beforeMs || isPlaceholder(first)) return false;
    this.#delete(first);
    if (size === 1) this.#store(first.score, first.order + 1, []);
    return true;
  }

  /** A page of the stored events behind an id. */
  after(id: string): QueueEvent[] {
    const [score = 0, order = 0] = id.split("-").map(Number);
    const events: QueueEvent[] = [];
    let length = 0;
    for (const member of this.#queue.list(LIST).from({ score, order })) {
      if (events.length >= MAX_PAGE_EVENTS || length >= MAX_PAGE_LENGTH) break;
      const { text } = this.#queue.readListed(KIND.events, member.id)!;
      let number = Number(member.id);
      length += text.length;
      for (const fields of JSON.parse(text)) {
        if (member.score > score || number > order) {
          events.push([`${member.score}-${number}`, ["event", ...fields]]);
        }
        number++;
      }
      assert(number === member.order + 1, "the events of an entry have consecutive numbers");
    }
    return events;
  }

  #trim(maxEvents: number, mayDelete: () => boolean): number {
    const list = this.#queue.list(LIST);
    const lastNumber = list.last?.order ?? 0;
    let count = 0;
    for (const member of list.from()) {
      if (lastNumber - member.order < maxEvents || !mayDelete()) break;
      this.#delete(member);
      count += member.order - Number(member.id) + 1;
    }
    return count;
  }

  #store(score: number, firstNumber: number, events: readonly string[]): void {
    const queue = this.#queue, name = String(firstNumber), text = `[${events}]`;
    const entry = { list: LIST, score, order: firstNumber + events.length - 1, text };
    queue.index.add(KIND.events, name, entry);
    queue.put(KIND.events, name, encodeListed(entry));
    if (events.length === 0) return;
    const bytes = ENTRY_OVERHEAD_BYTES + queue.bytesOf(name) + utf8Length(text);
    countEvents(queue.transaction.leader, queue.index, name, bytes);
  }

  /** Does not read the entry, which may be large. */
  #delete({ id, score, order }: Member): void {
    const queue = this.#queue;
    queue.index.delete(KIND.events, id, { list: LIST, score, order });
    queue.write(KIND.events, id, null);
    countEvents(queue.transaction.leader, queue.index, id, 0);
  }
}

/** Whether an entry has no events. */
export function isPlaceholder({ id, order }: Pick<Member, "id" | "order">): boolean {
  return Number(id) > order;
}
