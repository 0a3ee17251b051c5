/**
 * The leader's half of call order: it refuses a write that would overtake an earlier one of the
 * same member and key, or that a later one may have overtaken.
 *
 * Nothing here is replicated. A stamp is valid for one epoch, and a client sends its unfinished
 * writes to a new leader again, in order.
 *
 * @module
 */
import { RETENTION_MS } from "../replica/deduplication.ts";
import type { OrderStamp } from "../operation.ts";

/** A write whose predecessor is further back than this is refused, and sent again after it. */
const HISTORY_LENGTH = 256;
const SWEEP_INTERVAL_MS = 10_000;

interface Client {
  generation: number;
  seenMs: number;
  /** The sequence numbers of recent writes that are in the log, each at its remainder. It grows with use. */
  readonly appended: number[];
}

/** The order of each client's writes to one partition in one epoch. */
export class WriteOrder {
  readonly #epoch: number;
  readonly #clients = new Map<string, Client>();
  #sweepDueMs = -Infinity;

  constructor(epoch: number) {
    this.#epoch = epoch;
  }

  /** The number of remembered clients. */
  get size(): number {
    return this.#clients.size;
  }

  /** Notes an attempt. Returns false if its client may have given up on it and sent later writes. */
  admit({ client: name, epoch, generation }: OrderStamp, nowMs: number): boolean {
    if (epoch !== this.#epoch) return false;
    const client = this.#clients.get(name) ?? this.#add(name, nowMs);
    client.seenMs = nowMs;
    if (generation < client.generation) return false;
    client.generation = generation;
    return true;
  }

  /** Whether all earlier writes of an admitted attempt's key are in the log or finished. */
  isNext({ client, after }: OrderStamp): boolean {
    return after === 0 || this.#clients.get(client)!.appended[after % HISTORY_LENGTH] === after;
  }

  /** Notes that an admitted attempt's write is in the log. */
  markAppended(stamp: OrderStamp): void {
    // A write with an `id` may have been there long before the calls that precede it now.
    if (!this.isNext(stamp)) return;
    this.#clients.get(stamp.client)!.appended[stamp.sequence % HISTORY_LENGTH] = stamp.sequence;
  }

  /** Forgets the clients that have been idle for the retention period. */
  expire(nowMs: number): void {
    if (nowMs < this.#sweepDueMs) return;
    this.#sweepDueMs = nowMs + SWEEP_INTERVAL_MS;
    for (const [name, { seenMs }] of this.#clients) {
      if (nowMs - seenMs >= RETENTION_MS) this.#clients.delete(name);
    }
  }

  #add(name: string, nowMs: number): Client {
    const client = { generation: 0, seenMs: nowMs, appended: [] };
    this.#clients.set(name, client);
    return client;
  }
}
