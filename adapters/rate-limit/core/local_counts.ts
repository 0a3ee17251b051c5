/**
 * One member's counts for one limiter with a tolerance.
 *
 * **No early refusal.** A request is refused only if the leader's last count and the member's pending
 * hits of the same window reach the limit. A hit is sent at most once, with the name of its window.
 *
 * **Bounded excess.** A request passes only while the member has fewer than `share` hits that no
 * response includes. Once the leader's count has reached the limit, every response says so. Beyond the
 * limit, each member therefore passes at most one share. For that, a client is never evicted while its
 * window may be open, and hits that may not have been counted keep using the share.
 *
 * Neither rule needs hits to be sent after some time. A timer would cost most clients, whose requests
 * are seconds apart on each member, a replicated write for each request.
 *
 * Batches that leave together share their messages. So the clients that have used half of the share
 * wait until one of them is due.
 *
 * @module
 */
import { blankOf } from "../../../kit/pure/blank.ts";
import { assert } from "../../../kit/pure/assert.ts";
import type { CountedWindow, WindowName } from "../../../cluster/store/core/leader/window_count.ts";

/** The tolerated difference between the rates of two members' clocks, as for leases. */
const MAX_DRIFT = 0.1;
/** Leaders round their time down to whole milliseconds. */
const ROUNDING_MS = 1;
/** The interval of the batches of a client that is refused or counted exactly. */
const REFRESH_MS = 1_000;
/** An older count refuses no request, since another member may have lowered it. */
const MAX_COUNT_AGE_MS = 2 * REFRESH_MS;
/** The rest of the share serves requests during the round trip. */
const DUE_FRACTION = 0.75;
/** A client that uses half of the share this quickly may need all of the other half for that. */
const FAST_CLIENT_MS = 100;
/** Bounds the work of the request that sends them. */
const MAX_HALF_USED = 256;
const MAX_TABLE_BYTES = 16 * 1024 * 1024;
/** An estimate, without the key. */
const CLIENT_BYTES = 256;

/** Options of {@link LocalCounts}. */
export interface LocalCountsOptions {
  readonly limit: number;
  /** A whole number. */
  readonly windowMs: number;
  /** Sends a batch, and later passes its outcome to {@link LocalCounts.settle}. */
  readonly send: (batch: Batch) => void;
}

/** Hits on their way to the leader. A client has one batch in flight. */
export interface Batch {
  readonly key: string;
  readonly hits: number;
  readonly name: WindowName;
  readonly sentMs: number;
  /** Decrements that were sent after it, and so are missing from its response. */
  laterDecrements: number;
}

/** A request that was counted locally. */
export interface LocalHit {
  readonly totalHits: number;
  /** The window's end in wall time. */
  readonly endMs: number;
}

/** Times are on the monotonic clock, except `endMs`. */
class Client {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  endMs: number = 0;
  /** Whether no leader has named the window. */
  isProposed = true;
  /** The window ends between these times. In between, only the leader knows which window is open. */
  earliestEndMs = Infinity;
  latestEndMs = Infinity;
  /** From the last response, whose batch was sent at `countedMs`. */
  count = 0;
  countedMs = -Infinity;
  unsent = 0;
  batch: Batch | undefined = undefined;
  sentMs = -Infinity;
  lastHitMs = -Infinity;
  /** Hits that the leader may lack. They use the share until every window that can hold them has ended. */
  lost = 0;
  /** The time of the last such hit. */
  lostMs = -Infinity;
  lostUntilMs = -Infinity;

  get pending(): number {
    return this.unsent + (this.batch?.hits ?? 0);
  }

  /** Ignores the response to a batch in flight. */
  forgetWindow(): void {
    this.isProposed = true;
    this.earliestEndMs = this.latestEndMs = Infinity;
    this.countedMs = this.sentMs = -Infinity;
    this.count = this.unsent = 0;
    this.batch = undefined;
  }
}

/** The hits that one member has counted for a limiter with a tolerance. */
export class LocalCounts {
  readonly #options: LocalCountsOptions;
  readonly #clients = new Map<string, Client>();
  /** The clients whose hits leave when the next one is due. */
  readonly #halfUsed = new Set<string>();
  #bytes = 0;
  #share = 0;

  constructor(options: LocalCountsOptions) {
    this.#options = options;
  }

  /** The number of clients. */
  get size(): number {
    return this.#clients.size;
  }

  /** Sets how many hits of one client may be pending. With 0, all are sent. */
  setShare(share: number, nowMs: number): void {
    const isSmaller = share < this.#share;
    this.#share = share;
    if (!isSmaller) return;
    for (const [key, client] of this.#clients) {
      if (this.#isHalfUsed(client)) this.#send(key, client, nowMs);
    }
  }

  has(key: string): boolean {
    return this.#clients.has(key);
  }

  /** The hits in a window that have not been sent. */
  unsent(key: string, endMs: number): number {
    const client = this.#clients.get(key);
    return client?.endMs === endMs ? client.unsent : 0;
  }

  /**
   * Counts a request, or returns `undefined` if the leader must.
   *
   * @param isAtLimit Whether the caller knows that the client has used its limit.
   */
  hit(key: string, nowMs: number, wallMs: number, isAtLimit: boolean): LocalHit | undefined {
    const client = this.#clients.get(key) ?? this.#add(key);
    if (client === undefined) return undefined;
    if (nowMs >= client.latestEndMs) client.forgetWindow();
    if (nowMs >= client.lostUntilMs) client.lost = 0;
    if (nowMs >= client.earliestEndMs && this.#passesInEitherWindow(client)) {
      if (wallMs < client.endMs) return this.#passUncounted(client, nowMs);
      this.#lose(client, client.unsent);
      client.forgetWindow();
    }
    if (client.isProposed && client.batch === undefined) {
      const { windowMs } = this.#options;
      client.endMs = Math.floor(wallMs) + windowMs;
      client.earliestEndMs = isAtLimit ? -Infinity : nowMs + windowMs * (1 - MAX_DRIFT);
    }
    const totalHits = client.count + client.pending + 1;
    const isRefused = totalHits > this.#options.limit;
    const isLocal = nowMs < client.earliestEndMs &&
      (isRefused
        ? nowMs - client.countedMs < MAX_COUNT_AGE_MS
        : client.pending + client.lost < this.#share);
    if (isLocal) {
      client.unsent++;
      client.lastHitMs = nowMs;
      assert(isRefused || client.pending <= this.#share, "a member passes at most its share");
    }
    const needsRefresh = (isRefused || !isLocal) && nowMs - client.sentMs >= REFRESH_MS;
    if (client.isProposed || needsRefresh) this.#send(key, client, nowMs);
    else this.#sendIfDue(key, client, nowMs);
    return isLocal ? { totalHits, endMs: client.endMs } : undefined;
  }

  /** Takes a hit back. Returns `false` if the caller must decrement the leader's count, at once. */
  takeBack(key: string, nowMs: number): boolean {
    const client = this.#clients.get(key);
    if (client === undefined) return false;
    if (client.unsent > 0 && nowMs < client.earliestEndMs) {
      client.unsent--;
      return true;
    }
    if (client.batch !== undefined) client.batch.laterDecrements++;
    client.count = Math.max(client.count - 1, -(client.batch?.hits ?? 0));
    return false;
  }

  /** @param response `null` if the key has no window; `undefined` if the batch failed. */
  settle(batch: Batch, response: CountedWindow | null | undefined, nowMs: number): void {
    const { key, hits, sentMs } = batch;
    const client = this.#clients.get(key);
    if (client?.batch !== batch) return;
    client.batch = undefined;
    if (response === undefined && !client.isProposed) return this.#lose(client, hits);
    if (response?.isCounted !== true) {
      // Unless the window has simply run out, the hits may belong to its successor.
      if (client.isProposed || nowMs < client.earliestEndMs) {
        this.#lose(client, hits + client.unsent);
      }
      client.unsent = 0;
    }
    if (response === undefined || response === null) {
      const wasAtLimit = client.earliestEndMs === -Infinity;
      client.forgetWindow();
      client.latestEndMs = nowMs;
      if (wasAtLimit) this.delete(key); // so that the caller checks again
      return;
    }
    const { remainingMs } = response;
    client.earliestEndMs = sentMs + (remainingMs - ROUNDING_MS) * (1 - MAX_DRIFT);
    client.latestEndMs = nowMs + remainingMs / (1 - MAX_DRIFT);
    if (client.isProposed && client.lastHitMs >= client.earliestEndMs) {
      this.#lose(client, client.unsent);
      client.unsent = 0;
    }
    const maxAgeMs = (Math.max(0, this.#options.windowMs - remainingMs) + ROUNDING_MS) /
      (1 - MAX_DRIFT);
    if (client.lostMs < sentMs - maxAgeMs) client.lost = 0; // they precede the only open window
    client.isProposed = false;
    client.endMs = response.endMs;
    client.count = Math.max(0, response.count - batch.laterDecrements);
    client.countedMs = sentMs;
    this.#sendIfDue(key, client, nowMs);
  }

  /** Forgets a client whose window the caller ends. */
  delete(key: string): void {
    if (this.#clients.delete(key)) this.#bytes -= bytesOf(key);
    assert(this.#bytes >= 0, "the table's size is the sum of its clients");
  }

  clear(): void {
    this.#clients.clear();
    this.#bytes = 0;
  }

  /** Sends the hits that wait for a client to be due, and drops the clients whose window has ended. */
  sweep(nowMs: number): void {
    this.#sendHalfUsed(nowMs);
    for (const [key, client] of this.#clients) {
      if (nowMs >= client.latestEndMs && nowMs >= client.lostUntilMs) this.delete(key);
    }
  }

  /** The largest part of the share that a client uses. Hits after a count at the limit were refused. */
  used(nowMs: number): number {
    let used = 0;
    for (const client of this.#clients.values()) {
      const isOpen = nowMs < client.latestEndMs && client.count < this.#options.limit;
      const lost = nowMs < client.lostUntilMs ? client.lost : 0;
      used = Math.max(used, lost + (isOpen ? client.pending : 0));
    }
    return used;
  }

  /**
   * Near a window's end, the wall clock then guesses the window, and the hits in doubt keep using the
   * share. A client that already has such hits is left to the leader, or they could pile up.
   */
  #passesInEitherWindow(client: Client): boolean {
    const used = client.unsent + client.lost;
    return !client.isProposed && client.batch === undefined &&
      (client.lost === 0 || client.lostMs >= client.earliestEndMs) &&
      used < this.#share && client.count + used < this.#options.limit;
  }

  #passUncounted(client: Client, nowMs: number): LocalHit {
    client.lastHitMs = nowMs;
    this.#lose(client, 1);
    return { totalHits: client.count + client.unsent + client.lost, endMs: client.endMs };
  }

  #add(key: string): Client | undefined {
    if (this.#bytes + bytesOf(key) > MAX_TABLE_BYTES) return undefined;
    const client = new Client();
    this.#clients.set(key, client);
    this.#bytes += bytesOf(key);
    return client;
  }

  #isHalfUsed({ count, unsent, lost }: Client): boolean {
    if (unsent === 0) return false;
    return count < this.#options.limit ? 2 * unsent >= this.#share - lost : this.#share === 0;
  }

  #sendIfDue(key: string, client: Client, nowMs: number): void {
    if (client.batch !== undefined || !this.#isHalfUsed(client)) return;
    const isDue = client.unsent >= Math.floor(DUE_FRACTION * (this.#share - client.lost)) ||
      nowMs - client.sentMs < FAST_CLIENT_MS;
    this.#halfUsed.add(key);
    if (isDue || this.#halfUsed.size >= MAX_HALF_USED) this.#sendHalfUsed(nowMs);
  }

  #sendHalfUsed(nowMs: number): void {
    for (const key of this.#halfUsed) {
      const client = this.#clients.get(key);
      if (client !== undefined && this.#isHalfUsed(client)) this.#send(key, client, nowMs);
    }
    this.#halfUsed.clear();
  }

  #send(key: string, client: Client, nowMs: number): void {
    if (client.batch !== undefined) return;
    const name: WindowName = [client.endMs, client.isProposed];
    client.batch = { key, hits: client.unsent, name, sentMs: nowMs, laterDecrements: 0 };
    client.unsent = 0;
    client.sentMs = nowMs;
    this.#options.send(client.batch);
  }

  /** Such hits are not sent again, as counting them twice could refuse a client within its limit. */
  #lose(client: Client, hits: number): void {
    if (hits === 0) return;
    client.lost += hits;
    client.lostMs = client.lastHitMs;
    client.lostUntilMs = client.lastHitMs + this.#options.windowMs / (1 - MAX_DRIFT);
  }
}

function bytesOf(key: string): number {
  return CLIENT_BYTES + 2 * key.length;
}
