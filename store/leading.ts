/**
 * What the leader of a partition does for those who read and write.
 *
 * @module
 */
import type { Change, RequestId } from "./core/change.ts";
import { bytesOf } from "./core/change_log.ts";
import type { Copy } from "./core/copy.ts";
import { bytesOfEntry } from "./core/entries.ts";
import { WRITTEN } from "./core/messages.ts";
import type { Operation, Result } from "./core/operation.ts";
import { Queue } from "./core/queue.ts";
import type { PartitionData, Refusal } from "./partition_data.ts";
import { Replication, type ReplicationOptions } from "./replication.ts";

/** Bytes of changes that are not confirmed, at most. */
const MOST_WAITING_BYTES = 32 * 1024 * 1024;
/** 16 MiB of bytes fit, in Base64. */
const MOST_CHANGE_BYTES = 24 * 1024 * 1024;

const ELSEWHERE: Result = Object.freeze({ type: "elsewhere" });
const HEARD: Result = Object.freeze({ type: "elsewhere", heard: true });

interface Waiter {
  readonly position: number;
  readonly tell: (isConfirmed: boolean) => void;
}

/** Leads one partition's copies. */
export class Leading implements PartitionData {
  readonly #options: ReplicationOptions;
  readonly replication: Replication;
  readonly token: number;
  readonly copy: Copy;
  readonly #waiting = new Queue<Waiter>();
  /** The last change of a key that is not confirmed yet. */
  readonly #unconfirmed = new Map<string, number>();
  /** Requests whose change is not confirmed yet. */
  readonly #requests = new Set<string>();
  #waitingBytes = 0;

  constructor(options: ReplicationOptions) {
    this.#options = options;
    this.token = options.table.reign;
    this.copy = options.held.copy;
    this.replication = new Replication(options, {
      confirmed: (changes) => this.#confirmed(changes),
      ended: () => {
        while (this.#waiting.size > 0) this.#waiting.shift().tell(false);
      },
    });
  }

  get ready(): boolean {
    const { closed, reign } = this.replication;
    return !closed && reign.ready && this.#options.holds();
  }

  get isFull(): boolean {
    return this.#options.isFull() || this.replication.full.size > 0;
  }

  get(key: string): string | undefined {
    return this.copy.entries.get(key)?.text;
  }

  entries(group: string): readonly (readonly [name: string, text: string])[] {
    return this.copy.entries.keys(group).map((key) => [key.slice(group.length), this.get(key)!]);
  }

  append(sets: Change["sets"]): Promise<boolean> | Refusal {
    if (!this.ready) return "elsewhere";
    if (bytesOf(sets) > MOST_CHANGE_BYTES) return "tooLarge";
    if (this.#waitingBytes > MOST_WAITING_BYTES) return "overloaded";
    if (this.#options.copies.fails || (this.isFull && this.#growthBy(sets) > 0)) return "full";
    return new Promise((resolve) => this.#append(sets, undefined, resolve));
  }

  settled(): Promise<boolean> {
    const { last, done } = this.copy;
    // Once the reign is over, the log is another leader's.
    if (this.replication.closed) return Promise.resolve(false);
    if (last <= done) return Promise.resolve(true);
    return new Promise((tell) => this.#waiting.push({ position: last, tell }));
  }

  /** Carries out what somebody asks for. */
  serve(operation: Operation): Result | Promise<Result> {
    if (!this.replication.reign.ready) return this.#later(operation, ELSEWHERE);
    if (!this.ready) return ELSEWHERE;
    if (operation.type === "get") return this.#value(operation.key);
    const { by } = operation;
    const known = this.copy.writers.answerOf(by);
    if (known === "over") return ELSEWHERE; // its writer gave it up
    if (known !== undefined) return { type: "done", ...known };
    const request = `${by[1]} ${by[0]}`;
    if (this.#requests.has(request)) return this.#later(operation, HEARD);
    return operation.type === "look" ? this.#look(operation.key) : this.#write(operation, request);
  }

  /** Serves once all is confirmed that is under way now. */
  #later(operation: Operation, otherwise: Result): Promise<Result> {
    return this.settled().then((is) => is && this.ready ? this.serve(operation) : otherwise);
  }

  #value(key: string): Result {
    const { text = null, position = 0 } = this.copy.entries.get(key) ?? {};
    return { type: "value", text, position };
  }

  /** A value after what was under way when it was asked for: a write on condition of it has a chance then. */
  #look(key: string): Result | Promise<Result> {
    if (!this.#unconfirmed.has(key)) return this.#value(key);
    return this.#later({ type: "get", key }, ELSEWHERE);
  }

  #write(
    { sets, by, on, hurry }: Extract<Operation, { readonly type: "write" }>,
    request: string,
  ): Result | Promise<Result> {
    if (on !== undefined) {
      const [key] = sets[0]!;
      const latest = this.#unconfirmed.get(key) ?? this.copy.entries.get(key)?.position ?? 0;
      if (on !== latest) return this.#look(key);
    }
    if (this.#options.copies.fails) return { type: "diskFailed" };
    if (this.#waitingBytes > MOST_WAITING_BYTES) return { type: "overloaded" };
    this.#requests.add(request);
    return new Promise((resolve) => {
      this.#append(sets, by, (isConfirmed) => {
        this.#requests.delete(request);
        resolve(isConfirmed ? WRITTEN : HEARD);
      });
      if (hurry) resolve(WRITTEN);
    });
  }

  #append(sets: Change["sets"], by: RequestId | undefined, tell: Waiter["tell"]): void {
    const { position } = this.replication.reign.append(sets, by, this.#options.clock.now());
    for (const set of sets) this.#unconfirmed.set(set[0], position);
    this.#waitingBytes += bytesOf(sets);
    this.#waiting.push({ position, tell });
    this.replication.sendSoon();
  }

  #confirmed(changes: readonly Change[]): void {
    for (const { position, sets } of changes) {
      for (const set of sets) {
        if (this.#unconfirmed.get(set[0]) === position) this.#unconfirmed.delete(set[0]);
      }
      // What earlier leaders left was not counted, and is confirmed before anything is.
      this.#waitingBytes = Math.max(0, this.#waitingBytes - bytesOf(sets));
    }
    const waiting = this.#waiting;
    while (waiting.size > 0 && waiting.at(0)!.position <= this.copy.done) {
      waiting.shift().tell(true);
    }
  }

  #growthBy(sets: Change["sets"]): number {
    return sets.reduce(
      (sum, [key, text]) => sum + bytesOfEntry(key, text) - bytesOfEntry(key, this.get(key)),
      0,
    );
  }
}
