import { blankOf } from "../../../../kit/pure/blank.ts";
import { assert } from "../../../../kit/pure/assert.ts";
import { maxUtf8Length } from "../../../../kit/pure/utf8_length.ts";
import { type Write, writeOf } from "../../../store/core/change.ts";
import { EventStream } from "./event_stream.ts";
import type { List, QueueIndex } from "./queue_index.ts";
import {
  decodeListed,
  encodeListed,
  entryKey,
  type JobFields,
  type JobState,
  KIND,
  type Kind,
  type Listed,
} from "./records.ts";
import type { Transaction } from "./transaction.ts";

/** The group in a write's key, and its headers in a message. */
const WRITE_OVERHEAD_BYTES = 24;

/** A job within a transaction, which has one such object for it. Call {@link Queue.save} after a change of its fields. */
export interface Job {
  readonly queue: Queue;
  readonly id: string;
  readonly fields: JobFields;
  /** Absent until a new job is moved to its first state, and after its deletion. */
  place: { readonly list: JobState; readonly score: number; readonly order: number } | undefined;
}

/** The entries of one queue within a transaction. It keeps the index in step with them. */
export class Queue {
  static readonly blank: object = /* @__PURE__ */ blankOf(this, "");
  readonly name: string;
  readonly index: QueueIndex;
  readonly transaction: Transaction;
  readonly events: EventStream = new EventStream(this);
  readonly #keyBytes: number;
  readonly #jobs = new Map<string, Job | undefined>();
  readonly #changed = new Set<Job>();
  readonly #settings = new Map<string, unknown>();
  /** By kind and name, as a lookup by the whole key would flatten and hash that each time. */
  readonly #writes = new Map<Kind, Map<string, Write>>();

  constructor(name: string, index: QueueIndex, transaction: Transaction) {
    this.name = name;
    this.index = index;
    this.transaction = transaction;
    this.#keyBytes = WRITE_OVERHEAD_BYTES + maxUtf8Length(name);
  }

  /** BullMQ's metadata, such as `paused` and `concurrency`. */
  get meta(): Readonly<Record<string, string | undefined>> {
    return this.setting("meta") ?? {};
  }

  /** Whether the memory budget refuses its new jobs. */
  get isFull(): boolean {
    return this.transaction.now.memory.isFull(this.name);
  }

  list(name: string): List {
    return this.index.list(name);
  }

  /** An estimate of an entry's write. */
  bytesOf(name: string, text: string = ""): number {
    return this.#keyBytes + maxUtf8Length(name) + maxUtf8Length(text);
  }

  read(kind: Kind, name: string): string | null {
    const write = this.#writes.get(kind)?.get(name);
    if (write !== undefined) return write[1] as string | null;
    return this.transaction.leader.read(entryKey(this.name, kind, name));
  }

  write(kind: Kind, name: string, text: string | null, expiresAtMs: number = Infinity): void {
    this.transaction.spend(this.bytesOf(name, text ?? ""));
    this.put(kind, name, text, expiresAtMs);
  }

  /** Like {@link write}, for text that the transaction has counted already. */
  put(kind: Kind, name: string, text: string | null, expiresAtMs: number = Infinity): void {
    let writes = this.#writes.get(kind);
    if (writes === undefined) this.#writes.set(kind, writes = new Map());
    const key = entryKey(this.name, kind, name);
    writes.set(name, writeOf(key, text && text.toWellFormed(), expiresAtMs));
  }

  readListed(kind: Kind, name: string): Listed | undefined {
    const value = this.read(kind, name);
    return value === null ? undefined : decodeListed(value);
  }

  /** `undefined` deletes. */
  writeListed(kind: Kind, name: string, entry: Listed | undefined): void {
    const old = this.readListed(kind, name);
    if (old !== undefined) this.index.delete(kind, name, old);
    if (entry !== undefined) this.index.add(kind, name, entry);
    this.write(kind, name, entry === undefined ? null : encodeListed(entry));
  }

  setting<T>(name: string): T | undefined {
    if (!this.#settings.has(name)) {
      const text = this.read(KIND.setting, name);
      this.#settings.set(name, text === null ? undefined : JSON.parse(text));
    }
    return this.#settings.get(name) as T | undefined;
  }

  /** `undefined` deletes. */
  setSetting(name: string, value: unknown): void {
    this.#settings.set(name, value);
    this.write(KIND.setting, name, JSON.stringify(value) ?? null);
  }

  nextOrder(): number {
    return ++this.transaction.leader.lastOrder;
  }

  nextJobId(): string {
    const id = (this.setting<number>("id") ?? 0) + 1;
    this.setSetting("id", id);
    return String(id);
  }

  job(id: string): Job | undefined {
    if (!this.#jobs.has(id)) {
      const entry = this.readListed(KIND.job, id);
      const place = entry as Job["place"];
      // Any change of a job writes all its fields and its key again.
      if (entry !== undefined) this.transaction.spend(this.bytesOf(id, entry.text));
      this.#jobs.set(id, entry && { queue: this, id, fields: JSON.parse(entry.text), place });
    }
    return this.#jobs.get(id);
  }

  /** Whether the transaction has looked for a job. */
  hasLoaded(id: string): boolean {
    return this.#jobs.has(id);
  }

  /** The caller moves the job to its first state. */
  create(id: string, fields: JobFields, body: string): Job {
    const job = { queue: this, id, fields, place: undefined };
    this.#jobs.set(id, job);
    this.write(KIND.body, id, body);
    return job;
  }

  save(job: Job): void {
    this.#changed.add(job);
  }

  /** @param isFirst Whether it goes before the jobs with the same score. */
  move(job: Job, state: JobState, score: number = 0, isFirst: boolean = false): void {
    this.#unlist(job);
    job.place = { list: state, score, order: isFirst ? -this.nextOrder() : this.nextOrder() };
    this.index.add(KIND.job, job.id, job.place);
    this.save(job);
  }

  /** Deletes the job with its body, but nothing that refers to it. */
  delete(job: Job): void {
    this.#unlist(job);
    job.place = undefined;
    this.#jobs.set(job.id, undefined);
    this.#changed.delete(job);
    this.write(KIND.job, job.id, null);
    this.write(KIND.body, job.id, null);
  }

  /** Writes the changed jobs, each once, and the events, and adds all writes to a change. */
  flush(change: Write[]): void {
    for (const { id, place, fields } of this.#changed) {
      assert(place !== undefined, "a stored job is in one state");
      assert(!(fields.lock && place.list !== "active"), "only an active job has a lock");
      const { list, score, order } = place;
      this.put(KIND.job, id, encodeListed({ list, score, order, text: JSON.stringify(fields) }));
    }
    this.events.flush();
    for (const writes of this.#writes.values()) {
      for (const write of writes.values()) change.push(write);
    }
  }

  #unlist(job: Job): void {
    if (job.place === undefined) return;
    this.index.delete(KIND.job, job.id, job.place);
    if (job.place.list !== "active") return;
    job.fields.lock = undefined;
    this.index.lockedUntilMs.delete(job.id);
  }
}
