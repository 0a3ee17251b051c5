import { assert } from "@std/assert";
import { type Change, KEEP_VALUE, type RequestId } from "./change.ts";
import { isNamed } from "./deduplication.ts";
import { ABSENT, type Value } from "./operation.ts";
import type { Replica } from "./replica.ts";

interface PendingKey {
  /** The last uncommitted change of the key. */
  readonly index: number;
  readonly value: Value;
}

/** The end of a leader's log: appends changes, and shows the state that they will produce. */
export class LogTail {
  readonly replica: Replica;
  readonly #epoch: number;
  readonly #keys = new Map<string, PendingKey>();
  readonly #requests = new Map<string, Map<number, Change>>();
  /** Logical time minus the leader's monotonic time. */
  readonly #timeOffsetMs: number;

  constructor(replica: Replica, epoch: number, nowMs: number) {
    const { log } = replica;
    this.replica = replica;
    this.#epoch = epoch;
    this.#timeOffsetMs = (log.at(log.lastIndex)?.timeMs ?? replica.timeMs) - Math.floor(nowMs);
    for (const change of log.after(log.commitIndex, Infinity)) this.#index(change);
  }

  get hasPendingKeys(): boolean {
    return this.#keys.size > 0;
  }

  logicalTimeMs(nowMs: number): number {
    return Math.floor(nowMs) + this.#timeOffsetMs;
  }

  /** The state of a key after all changes. It may be revealed once {@link pendingIndex} is committed. */
  get(key: string): Value {
    return this.#keys.get(key)?.value ?? this.replica.entries.get(key);
  }

  /** The position of a key's last uncommitted change, or 0. */
  pendingIndex(key: string): number {
    return this.#keys.get(key)?.index ?? 0;
  }

  /** The uncommitted change of a request. */
  changeOf(request: RequestId): Change | undefined {
    return this.#requests.get(request[0])?.get(request[1]);
  }

  append(
    writes: Change["writes"],
    nowMs: number,
    request?: RequestId,
    result?: string | null,
  ): Change {
    assert(this.replica.epoch === this.#epoch, "a fenced leader appends nothing");
    const position = this.replica.log.lastIndex + 1;
    const change = {
      position,
      epoch: this.#epoch,
      timeMs: this.logicalTimeMs(nowMs),
      writes,
      request,
      result,
    };
    this.replica.put(change);
    this.#index(change);
    return change;
  }

  commit(index: number): void {
    const { log } = this.replica;
    for (let position = log.commitIndex + 1; position <= index; position++) {
      const { writes, request } = log.at(position)!;
      for (const write of writes) {
        if (this.pendingIndex(write[0]) === position) this.#keys.delete(write[0]);
      }
      if (request === undefined) continue;
      if (isNamed(request[0])) this.#requests.delete(request[0]);
      else this.#requests.get(request[0])?.delete(request[1]);
    }
    this.replica.commit(index);
  }

  /** Drops the indexes of clients that have nothing pending. */
  compact(): void {
    for (const [client, { size }] of this.#requests) if (size === 0) this.#requests.delete(client);
  }

  #index(change: Change): void {
    const { position, writes, request } = change;
    for (const write of writes) {
      const key = write[0], text = write[1], expiresAtMs = write.length > 2 ? write[2]! : Infinity;
      const value: Value = text === KEEP_VALUE
        ? { ...this.get(key), expiresAtMs }
        : text === null
        ? ABSENT
        : { type: "value", text, position, expiresAtMs };
      this.#keys.set(key, { index: position, value });
    }
    if (request === undefined) return;
    let changes = this.#requests.get(request[0]);
    if (changes === undefined) this.#requests.set(request[0], changes = new Map());
    changes.set(request[1], change);
  }
}
