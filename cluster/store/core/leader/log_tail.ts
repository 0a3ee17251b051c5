import { assert } from "../../../../kit/pure/assert.ts";
import { Change, expiresAtMsOf, KEEP_VALUE, type RequestId } from "../change.ts";
import { isNamed } from "../replica/deduplication.ts";
import { CLAIMS } from "../keys.ts";
import { ABSENT, type Value } from "../operation.ts";
import type { Replica } from "../replica/replica.ts";
import { encodeTimeline, type Timeline } from "../replication/timelines.ts";

interface PendingKey {
  /** The last uncommitted change of the key. */
  readonly index: number;
  readonly value: Value;
}

/**
 * The end of a leader's log: appends changes, and shows the state that they will produce. Changes
 * are indexed only when something asks for them, which plain writes never do.
 */
export class LogTail {
  readonly replica: Replica;
  /** No later change adds a claim. */
  lastClaimIndex: number;
  /** Gets each key that an appended change deletes. */
  onDelete: ((key: string) => void) | undefined;
  readonly #epoch: number;
  readonly #keys = new Map<string, PendingKey>();
  readonly #requests = new Map<string, Change>();
  /** The indexed request of each client that has the highest `oldest`. */
  readonly #latest = new Map<string, RequestId>();
  /** The highest sequence number of each client that is in the log or was seen here. */
  readonly #highest = new Map<string, number>();
  /** The positions up to which changes are indexed. */
  #keysIndex = 0;
  #requestsIndex = 0;
  /** Logical time minus the leader's monotonic time. */
  readonly #timeOffsetMs: number;

  constructor(replica: Replica, epoch: number, nowMs: number) {
    const { log } = replica;
    this.replica = replica;
    this.lastClaimIndex = log.lastIndex;
    this.#epoch = epoch;
    this.#timeOffsetMs = lastTimeMsOf(replica) - Math.floor(nowMs);
    for (const { request } of log.after(log.commitIndex, Infinity)) {
      if (request) this.isFirstSeen(request);
    }
  }

  get hasPendingKeys(): boolean {
    this.#indexKeys();
    return this.#keys.size > 0;
  }

  /** False if no key has a claim, which spares plain writes the lookup. */
  get mayHaveClaims(): boolean {
    const { log, entries } = this.replica;
    return this.lastClaimIndex > log.commitIndex || entries.groups.has(CLAIMS);
  }

  /** The keys with a prefix that have an uncommitted change. */
  pendingKeys(prefix: string): string[] {
    this.#indexKeys();
    return [...this.#keys.keys()].filter((key) => key.startsWith(prefix));
  }

  logicalTimeMs(nowMs: number): number {
    return Math.floor(nowMs) + this.#timeOffsetMs;
  }

  /** The state of a key after all changes. It may be revealed once {@link pendingIndex} is committed. */
  get(key: string): Value {
    this.#indexKeys();
    return this.#indexed(key);
  }

  /** The position of a key's last uncommitted change, or 0. */
  pendingIndex(key: string): number {
    this.#indexKeys();
    return this.#keys.get(key)?.index ?? 0;
  }

  /** Notes a request. Returns true if it cannot be a retry, so that no lookup is needed. */
  isFirstSeen(request: RequestId): boolean {
    const client = request[0];
    if (isNamed(client)) return false;
    if (
      request[1] <=
      (this.#highest.get(client) ?? this.replica.deduplication.highestSequence(client))
    ) return false;
    this.#highest.set(client, request[1]);
    return true;
  }

  /** The uncommitted change of a request. */
  changeOf(request: RequestId): Change | undefined {
    this.#indexRequests();
    return this.#requests.get(keyOf(request));
  }

  /** Whether an uncommitted change shows that the client no longer waits for a request. */
  isAbandoned(request: RequestId): boolean {
    this.#indexRequests();
    return request[1] < this.#oldestOf(request[0]);
  }

  append(
    writes: Change["writes"],
    nowMs: number,
    request?: RequestId,
    result?: string | null,
  ): Change {
    assert(this.replica.epoch === this.#epoch, "a fenced leader appends nothing");
    assert(!this.replica.isUncompared, "an uncompared leader appends nothing");
    const position = this.replica.log.lastIndex + 1;
    const timeMs = this.logicalTimeMs(nowMs);
    const change = new Change(position, this.#epoch, timeMs, writes, request, result);
    this.replica.put(change);
    if (this.onDelete !== undefined) {
      for (const write of writes) if (write[1] === null) this.onDelete(write[0]);
    }
    return change;
  }

  commit(index: number): void {
    const { log } = this.replica;
    const end = Math.min(index, Math.max(this.#keysIndex, this.#requestsIndex));
    for (let position = log.commitIndex + 1; position <= end; position++) {
      const { writes, request } = log.at(position)!;
      for (const write of writes) {
        if (this.#keys.get(write[0])?.index === position) this.#keys.delete(write[0]);
      }
      if (request !== undefined && position <= this.#requestsIndex) {
        this.#requests.delete(keyOf(request));
        if (this.#latest.get(request[0]) === request) this.#latest.delete(request[0]);
      }
    }
    this.replica.commit(index);
  }

  /** Forgets the clients that have nothing pending. */
  compact(hits: { hasClient(client: string): boolean }): void {
    const { log, deduplication } = this.replica;
    for (const [client, sequence] of this.#highest) {
      if (hits.hasClient(client)) continue;
      if (log.commitIndex === log.lastIndex || sequence <= deduplication.highestSequence(client)) {
        this.#highest.delete(client);
      }
    }
  }

  #oldestOf(client: string): number {
    return this.#latest.get(client)?.[2] ?? 1;
  }

  #indexRequests(): void {
    const { log } = this.replica;
    for (let at = Math.max(this.#requestsIndex, log.commitIndex) + 1; at <= log.lastIndex; at++) {
      const change = log.at(at)!;
      const { request } = change;
      this.#requestsIndex = at;
      if (request === undefined) continue;
      this.#requests.set(keyOf(request), change);
      if (request[2] > this.#oldestOf(request[0])) this.#latest.set(request[0], request);
    }
  }

  #indexed(key: string): Value {
    return this.#keys.get(key)?.value ?? this.replica.entries.get(key);
  }

  #indexKeys(): void {
    const { log } = this.replica;
    for (let at = Math.max(this.#keysIndex, log.commitIndex); at < log.lastIndex;) {
      const { position, writes } = log.at(this.#keysIndex = ++at)!;
      for (const write of writes) {
        const key = write[0],
          text = write[1],
          expiresAtMs = expiresAtMsOf(write);
        const value: Value = text === KEEP_VALUE
          ? { ...this.#indexed(key), expiresAtMs }
          : text === null
          ? ABSENT
          : { type: "value", text, position, expiresAtMs };
        this.#keys.set(key, { index: position, value });
      }
    }
  }
}

/** The change without writes that begins an epoch. Each lease of that epoch computes the same one from the same log. */
export function firstChangeOf(
  replica: Replica,
  epoch: number,
  timeline: Timeline | undefined,
): Change {
  return new Change(
    replica.log.lastIndex + 1,
    epoch,
    lastTimeMsOf(replica),
    [],
    undefined,
    timeline && encodeTimeline(timeline),
  );
}

function lastTimeMsOf({ log, timeMs }: Replica): number {
  return log.at(log.lastIndex)?.timeMs ?? timeMs;
}

function keyOf(request: RequestId): string {
  return `${request[1]} ${request[0]}`;
}
