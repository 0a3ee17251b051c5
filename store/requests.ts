/**
 * Asks whoever leads a partition, wherever that is by now, until it is answered.
 *
 * @module
 */
import { StoppedError } from "../kit/stopped_error.ts";
import { NO_STATE, type State } from "../coordination/core/state.ts";
import type { RequestId } from "./core/change.ts";
import { type Answered, type RequestOptions, StoreRequest } from "./request.ts";

/** Options of {@link Requests}. */
export interface RequestsOptions extends RequestOptions {
  /** Names this process: unique. */
  readonly writer: string;
}

/** Where and how something is written. */
export interface Write {
  readonly partition: number;
  readonly key: string;
  /** The user's name for it. */
  readonly id: string | undefined;
  readonly hurry: boolean;
  readonly signal: AbortSignal | undefined;
}

/** How often requests that were turned away are asked again, and all are looked at. */
const LOOK_MS = 50;

/** The calls of one process to its stores. One timer serves them all. */
export class Requests {
  readonly #options: RequestsOptions;
  readonly #open = new Map<number, StoreRequest>();
  /** The last update of each key: one at a time, or all but one would have to try again. */
  readonly #updates = new Map<string, Promise<unknown>>();
  #last = 0;
  #oldest = 1;
  #state: State = NO_STATE;
  #closed = false;
  #cancel: (() => void) | undefined;

  constructor(options: RequestsOptions) {
    this.#options = options;
  }

  /** How many are under way. */
  get size(): number {
    return this.#open.size;
  }

  /** The text under a key. */
  async get(
    partition: number,
    key: string,
    signal: AbortSignal | undefined,
  ): Promise<string | null> {
    const request = this.#begin(partition, signal);
    try {
      return textOf(await request.ask({ type: "get", key }), null);
    } finally {
      this.#end(request);
    }
  }

  /** `null` deletes. */
  async set(write: Write, text: string | null): Promise<void> {
    const { partition, key, hurry, signal } = write;
    const request = this.#begin(partition, signal);
    try {
      const by = this.#idOf(request, write);
      await request.ask({ type: "write", sets: [[key, text]], by, on: undefined, hurry });
    } finally {
      this.#end(request);
    }
  }

  /** Writes what `change` makes of a text, on condition that nothing came between. @returns The new text. */
  async update(
    write: Write,
    change: (old: string | null) => string | null,
  ): Promise<string | null> {
    const { partition, key, hurry, signal } = write;
    const request = this.#begin(partition, signal);
    const before = this.#updates.get(key);
    const { promise, resolve } = Promise.withResolvers<unknown>();
    this.#updates.set(key, promise);
    try {
      if (before !== undefined) await request.queue(before);
      const by = this.#idOf(request, write);
      let seen = await request.ask({ type: "look", key, by });
      let text: string | null = null;
      while (seen.type === "value") {
        text = change(seen.text);
        seen = await request.ask({
          type: "write",
          sets: [[key, text]],
          by,
          on: seen.position,
          hurry,
        });
      }
      return textOf(seen, text);
    } finally {
      this.#end(request);
      if (this.#updates.get(key) === promise) this.#updates.delete(key);
      resolve(before);
    }
  }

  /** A name that nothing else in the cluster has. */
  uniqueName(): string {
    return `${this.#options.writer} ${++this.#last}`;
  }

  /** Takes a new state: who has a new leader does not wait for the old one's answer. */
  changed(state: State): void {
    const before = this.#state.partitions;
    this.#state = state;
    if (before === state.partitions) return;
    for (const request of this.#open.values()) {
      const token = state.partitions[request.partition]?.leader?.token;
      if (token !== undefined && token !== before[request.partition]?.leader?.token) {
        request.again();
      }
    }
  }

  close(): void {
    this.#closed = true;
    this.#cancel?.();
    for (const request of this.#open.values()) request.fail(new StoppedError("use a store"));
  }

  #begin(partition: number, signal: AbortSignal | undefined): StoreRequest {
    signal?.throwIfAborted();
    if (this.#closed) throw new StoppedError("use a store");
    const request = new StoreRequest(this.#options, ++this.#last, partition, signal);
    this.#open.set(request.number, request);
    this.#cancel ??= this.#options.clock.setTimer(LOOK_MS, () => this.#look());
    return request;
  }

  #end(request: StoreRequest): void {
    request.end();
    this.#open.delete(request.number);
    while (this.#oldest <= this.#last && !this.#open.has(this.#oldest)) this.#oldest++;
  }

  #idOf({ number }: StoreRequest, { key, id }: Write): RequestId {
    if (id === undefined) return [this.#options.writer, number, this.#oldest];
    return [JSON.stringify([key, id]), 1, 1];
  }

  #look(): void {
    const { clock } = this.#options;
    const nowMs = clock.now();
    this.#cancel = this.#open.size > 0 ? clock.setTimer(LOOK_MS, () => this.#look()) : undefined;
    for (const request of this.#open.values()) request.look(nowMs);
  }
}

function textOf(answer: Answered, written: string | null): string | null {
  return answer.type === "written" ? written : answer.text;
}
