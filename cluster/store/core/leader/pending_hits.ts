/**
 * The hits of rate limiters that a leader has acknowledged and not yet logged.
 *
 * A flush turns them into ordinary changes: one write for each key, and a deduplication record for
 * each hit that its client may still retry. So any follower can take over.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { Queue } from "../../../../kit/pure/queue.ts";
import { type RequestId, type Write, writeOf } from "../change.ts";
import { claimOf } from "./claims.ts";
import { current, expiryOf, incrementResultOf, type Now } from "./evaluate.ts";
import type { LogTail } from "./log_tail.ts";
import type { Operation } from "../operation.ts";
import type { Usage } from "../memory/usage.ts";

/** Leaves a late tick and the replication some of the second that is promised. */
export const FLUSH_DELAY_MS = 700;
/** A partition flushes early at this size, which keeps each flush short. */
export const FLUSH_BYTES: number = 128 * 1024;
/** The heap of a counter beside its key, and of a receipt. */
export const ITEM_BYTES = 160;

interface Counter {
  count: number;
  /** The count at the end of the log. */
  readonly logged: number;
  readonly expiresAtMs: number;
}

interface Receipt {
  readonly request: RequestId;
  readonly result: string;
}

/** One partition's pending counts. They override the end of its log. */
export class PendingHits {
  /** The monotonic time from which {@link flush} is due; `Infinity` while nothing is pending. */
  dueMs: number = Infinity;
  readonly #tail: LogTail;
  readonly #usage: Usage;
  readonly #counters = new Map<string, Counter>();
  /** By client, in the order of their sequence numbers. */
  readonly #receipts = new Map<string, Queue<Receipt>>();
  #bytes = 0;

  constructor(tail: LogTail, usage: Usage) {
    this.#usage = usage;
    this.#tail = tail;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  has(key: string): boolean {
    return this.#counters.has(key);
  }

  hasPrefix(prefix: string): boolean {
    return !this.isEmpty && this.#counters.keys().some((key) => key.startsWith(prefix));
  }

  hasClient(client: string): boolean {
    return this.#receipts.has(client);
  }

  /** Whether an operation needs a {@link flush} before it looks at the log. The retry of a pending hit does. */
  affects({ type, key }: Operation): boolean {
    if (this.isEmpty) return false;
    if (type === "scan" || type === "clear") return this.hasPrefix(key);
    return type === "acknowledge" || this.has(key);
  }

  /** Counts a hit that cannot be a retry, and returns its result. `undefined`: it must be logged. */
  count(hit: Operation, now: Now): string | undefined {
    const { key, argument, text, request } = hit;
    const pending = this.#counters.get(key);
    const counter = pending ?? this.#load(hit, now);
    if (counter === undefined || counter.expiresAtMs <= now.expiryMs) return undefined;
    const count = counter.count + argument;
    const result = incrementResultOf(count, counter.expiresAtMs);
    if (result === null) return undefined;
    counter.count = count;
    if (pending === undefined) {
      this.#counters.set(key, counter);
      this.#addBytes(ITEM_BYTES + key.length);
    }
    this.#remember(request!, result);
    const limit = Number(text);
    const isUrgent = (count >= limit && counter.logged < limit) || this.#bytes >= FLUSH_BYTES;
    this.dueMs = Math.min(this.dueMs, now.monotonicMs + (isUrgent ? 0 : FLUSH_DELAY_MS));
    return result;
  }

  /** Appends all that is pending. The counts come last, so no replica has a hit without its record. */
  flush(nowMs: number): void {
    if (this.isEmpty) return;
    const writes: Write[] = [];
    for (const [key, { count, expiresAtMs }] of this.#counters) {
      writes.push(writeOf(key, String(count), expiresAtMs));
    }
    const receipts = [...this.#receipts.values()].flatMap((own) => own.slice(0, own.size));
    const last = receipts.pop();
    assert(last !== undefined, "the latest hit has a receipt");
    for (const { request, result } of receipts) this.#tail.append([], nowMs, request, result);
    this.#tail.append(writes, nowMs, last.request, last.result);
    this.clear();
  }

  clear(): void {
    this.#counters.clear();
    this.#receipts.clear();
    this.#addBytes(-this.#bytes);
    this.dueMs = Infinity;
  }

  /** `undefined` for a key with a claim, which only a logged write revokes. */
  #load(hit: Operation, now: Now): Counter | undefined {
    if (claimOf(this.#tail, hit.key) !== undefined) return undefined;
    const { text, expiresAtMs } = current(this.#tail, hit.key, now);
    const count = Number(text);
    return { count, logged: count, expiresAtMs: text === null ? expiryOf(hit, now) : expiresAtMs };
  }

  /** A receipt replaces those below its `oldest`, since its record refuses their late attempts. */
  #remember(request: RequestId, result: string): void {
    let receipts = this.#receipts.get(request[0]);
    if (receipts === undefined) {
      receipts = new Queue();
      this.#receipts.set(request[0], receipts);
    }
    const { size } = receipts;
    while (receipts.size > 0 && receipts.at(0)!.request[1] < request[2]) receipts.shift();
    receipts.push({ request, result });
    this.#addBytes((receipts.size - size) * ITEM_BYTES);
  }

  #addBytes(bytes: number): void {
    this.#bytes += bytes;
    this.#usage.pendingHitBytes += bytes;
  }
}
