/**
 * An async iterator that conflates: it can neither grow nor miss the latest state.
 *
 * @module
 */
import { microtask } from "./scheduling/microtask.ts";

/** An observable value. */
export interface Watchable<T> {
  /** The current value. */
  current(): T;
  /**
   * Calls `change` after every change, and `end` after the last. Returns a function that
   * unsubscribes.
   */
  subscribe(change: () => void, end: () => void): () => void;
}

interface Watcher {
  readonly change: () => void;
  readonly end: () => void;
}

/** The subscribers of one source. */
export class Watchers {
  readonly #watchers = new Set<Watcher>();
  #waking = false;
  #ended = false;
  readonly #notify: (callback: () => void) => void;

  /** @param notify Calls a subscriber, and may catch its errors. */
  constructor(notify: (callback: () => void) => void = (callback) => callback()) {
    this.#notify = notify;
  }

  /** The number of subscribers. */
  get size(): number {
    return this.#watchers.size;
  }

  /** Adds a subscriber; see {@link Watchable.subscribe}. */
  subscribe(change: () => void, end: () => void): () => void {
    if (this.#ended) {
      end();
      return () => {};
    }
    const watcher = { change, end };
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  /** Notifies the subscribers of a change. */
  changed(): void {
    for (const { change } of [...this.#watchers]) this.#notify(change);
  }

  /** Notifies the subscribers once, after all changes of this turn. */
  changedSoon(): void {
    if (this.#waking || this.#watchers.size === 0) return;
    this.#waking = true;
    microtask(() => {
      this.#waking = false;
      this.changed();
    });
  }

  /** Ends all subscriptions. Idempotent. */
  end(): void {
    this.#ended = true;
    for (const { end } of [...this.#watchers]) this.#notify(end);
  }
}

/** Options of {@link watch}. */
export interface WatchOptions {
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal;
}

/**
 * Iterates over the values of `source`, beginning with the current one. A consumer that is slower than the changes skips the values in
 * between and always gets the latest. Ends when `signal` aborts, when the source ends, or when the loop is left; nothing stays behind.
 */
export function watch<T>(
  source: Watchable<T>,
  options: WatchOptions = {},
): AsyncIterableIterator<T> {
  const { signal } = options;
  const waiting: ((result: IteratorResult<T>) => void)[] = [];
  let fresh = true;
  let ended = false;

  const end = () => {
    if (ended) return;
    ended = true;
    signal?.removeEventListener("abort", end);
    unsubscribe();
    for (const resolve of waiting.splice(0)) resolve({ done: true, value: undefined });
  };
  const change = () => {
    if (ended) return;
    const resolve = waiting.shift();
    fresh = resolve === undefined;
    resolve?.({ done: false, value: source.current() });
  };
  let unsubscribe: () => void = () => {};
  if (signal?.aborted) ended = true;
  else {
    signal?.addEventListener("abort", end);
    unsubscribe = source.subscribe(change, end);
    if (ended) unsubscribe(); // the source had already ended
  }

  return {
    next(): Promise<IteratorResult<T>> {
      if (ended) return Promise.resolve({ done: true, value: undefined });
      if (fresh) {
        fresh = false;
        return Promise.resolve({ done: false, value: source.current() });
      }
      return new Promise((resolve) => waiting.push(resolve));
    },
    return(): Promise<IteratorResult<T>> {
      end();
      return Promise.resolve({ done: true, value: undefined });
    },
    [Symbol.asyncIterator](): AsyncIterableIterator<T> {
      return this;
    },
  };
}
