import { assert } from "../../../kit/pure/assert.ts";
import type { Queue } from "./queue.ts";
import { KIND } from "./records.ts";

const LIST = "events";
const DEFAULT_MAX_EVENTS = 10_000;
const MAX_ENTRY_EVENTS = 100;
const MAX_ENTRY_LENGTH = 64 * 1024;
const MAX_PAGE_EVENTS = 1_000;
const MAX_PAGE_LENGTH = 1024 * 1024;

/** An id like those of a Redis stream, and the names and values of the fields in turn. */
export type QueueEvent = [id: string, fields: string[]];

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
    this.#pending.push(JSON.stringify([event, ...fields]));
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
    let entries = pending.length + 1;
    this.#trim(maxEvents - pending.length, () => entries-- > 0 || queue.transaction.mayVisit());
    for (let from = 0, to = 0; from < pending.length; from = to) {
      const end = Math.min(pending.length, from + MAX_ENTRY_EVENTS);
      for (let length = 0; to < end && length < MAX_ENTRY_LENGTH;) length += pending[to++]!.length;
      queue.writeListed(KIND.events, String(this.#firstPending + from), {
        list: LIST,
        score: queue.transaction.leader.lastEventMs,
        order: this.#firstPending + to - 1,
        text: `[${pending.slice(from, to)}]`,
      });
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
    for (const { id, order } of list.from()) {
      if (lastNumber - order < maxEvents || !mayDelete()) break;
      this.#queue.writeListed(KIND.events, id, undefined);
      count += order - Number(id) + 1;
    }
    return count;
  }
}
