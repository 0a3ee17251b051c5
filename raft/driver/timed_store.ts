/**
 * Deadlines for the calls of a snapshot store, which a user may have written.
 *
 * @module
 */
import { synchronous } from "../../kit/pure/synchronous.ts";
import type { Clock } from "../../kit/clock.ts";
import { callGuarded } from "../../kit/guard.ts";
import type { Index, SnapshotMeta } from "../core/entry.ts";
import type { SnapshotOrigin, SnapshotSink, SnapshotSource, SnapshotStore } from "../log_store.ts";
import { MAX_CHUNK_WAIT_MS } from "./snapshot_chunks.ts";

interface Call {
  readonly method: string;
  readonly dueMs: number;
  readonly reject: (error: Error) => void;
}

/** The transfers of a store. Each of their calls fails if it takes {@link MAX_CHUNK_WAIT_MS}. */
export class TimedStore implements Pick<SnapshotStore, "latest" | "create" | "receive" | "read"> {
  readonly #store: SnapshotStore;
  readonly #clock: Clock;
  /** Oldest first. They share a timer, since a snapshot may have millions of small chunks. */
  readonly #calls = new Set<Call>();
  #cancel: (() => void) | undefined;
  #hasStopped = false;

  constructor(store: SnapshotStore, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
  }

  /** @throws {TypeError} When the store returns anything but a snapshot's metadata or `undefined`. */
  latest(atLeast?: Index): SnapshotMeta | undefined {
    const meta = synchronous(this.#store.latest(atLeast), "latest()");
    if (meta === undefined || typeof meta?.id === "string") return meta;
    throw new TypeError("'latest' must return a snapshot's metadata or undefined");
  }

  async create(meta: SnapshotMeta): Promise<SnapshotSink> {
    const created = this.#store.create(meta);
    return this.#sink(await this.#timed("create", created, (late) => late.abort()));
  }

  async receive(meta: SnapshotMeta, origin: SnapshotOrigin): Promise<SnapshotSink> {
    const received = this.#store.receive(meta, origin);
    return this.#sink(await this.#timed("receive", received, (late) => late.suspend()));
  }

  async read(id: string, options?: { readonly offset?: number }): Promise<SnapshotSource> {
    const source = await this.#timed("read", this.#store.read(id, options), (late) => late.close());
    const chunks = source[Symbol.asyncIterator].bind(source);
    return {
      meta: source.meta,
      digest: source.digest,
      [Symbol.asyncIterator]: () => {
        const iterator = chunks();
        return {
          next: () => this.#timed("read", iterator.next()),
          return: async () => {
            await this.#release(() => iterator.return?.());
            return { done: true, value: undefined };
          },
        };
      },
      close: () => this.#release(() => source.close()),
    };
  }

  /** Ends the deadlines, so that no timer outlives the node. */
  stop(): void {
    this.#hasStopped = true;
    this.#cancel?.();
  }

  #sink(sink: SnapshotSink): SnapshotSink {
    if (typeof sink?.write !== "function") {
      throw new TypeError("the snapshot store has returned no sink");
    }
    return {
      meta: sink.meta,
      get offset() {
        return sink.offset;
      },
      write: (chunk) => this.#timed("write", sink.write(chunk)),
      commit: (expected) => this.#timed("commit", sink.commit(expected)),
      abort: () => this.#release(() => sink.abort()),
      suspend: () => this.#release(() => sink.suspend()),
    };
  }

  /** Never rejects: a failure here must neither hide an earlier error nor undo a success. */
  async #release(release: () => unknown): Promise<void> {
    try {
      await this.#timed("close", release());
    } catch {
      // The store releases it when it closes.
    }
  }

  /** @param discard Releases a result that comes after the deadline. */
  #timed<T>(method: string, pending: T | Promise<T>, discard?: (late: T) => unknown): Promise<T> {
    return new Promise((resolve, reject) => {
      const call = { method, dueMs: this.#clock.now() + MAX_CHUNK_WAIT_MS, reject };
      this.#calls.add(call);
      if (this.#cancel === undefined) this.#expire();
      Promise.resolve(pending).then((value) => {
        if (this.#calls.delete(call)) resolve(value);
        else callGuarded(() => discard?.(value), () => {});
      }, (error) => {
        this.#calls.delete(call);
        reject(error);
      });
    });
  }

  #expire(): void {
    this.#cancel = undefined;
    if (this.#hasStopped) return;
    for (const call of this.#calls) {
      const leftMs = call.dueMs - this.#clock.now();
      if (leftMs > 0) {
        this.#cancel = this.#clock.setTimer(leftMs, () => this.#expire());
        return;
      }
      this.#calls.delete(call);
      const waited = `${MAX_CHUNK_WAIT_MS / 1_000} s`;
      call.reject(new Error(`the snapshot store's ${call.method}() has not ended for ${waited}`));
    }
  }
}
