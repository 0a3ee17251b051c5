/**
 * Cancellable calls: a caller can abort one, and stopping the node aborts all.
 *
 * @module
 */
import { abortable } from "@std/async";
import { StoppedError } from "./stopped_error.ts";

/** Options of the asynchronous methods of a node. */
export interface CallOptions {
  /** Aborts the wait; the promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** One node's calls in progress. */
export class Calls {
  readonly #open = new Set<AbortController>();
  #stopped = false;

  /**
   * Runs one call until it settles, its signal aborts, or {@link Calls.stop}. It leaves no listener
   * on the signal. Work that `run` started continues after an abort, which `scope` reports.
   *
   * @throws What `run` throws, the signal's reason, or {@link StoppedError} with `action`.
   */
  async run<T>(
    action: string,
    { signal }: CallOptions,
    run: (scope: AbortSignal) => Promise<T>,
  ): Promise<T> {
    signal?.throwIfAborted();
    if (this.#stopped) throw new StoppedError(action);
    const call = new AbortController();
    const abort = () => call.abort(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    this.#open.add(call);
    try {
      const running = run(call.signal);
      running.catch(() => {}); // it continues unobserved after an abort
      return await abortable(running, call.signal);
    } catch (error) {
      throw error instanceof StoppedError ? new StoppedError(action) : error;
    } finally {
      this.#open.delete(call);
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Calls `listener`, perhaps twice, at {@link Calls.stop}, or soon if that was called already. */
  onStop(listener: () => void): void {
    this.run("work", {}, (scope) => {
      scope.addEventListener("abort", () => listener());
      return new Promise(() => {});
    }).catch(() => listener());
  }

  /** Rejects all current and future calls with {@link StoppedError}. */
  stop(): void {
    this.#stopped = true;
    for (const call of this.#open) call.abort(new StoppedError("finish the call"));
  }
}
