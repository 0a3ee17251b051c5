/**
 * Cancellable calls: a caller can abort one, and stopping the node aborts all.
 *
 * @module
 */
import { abortable } from "@std/async";
import { runStep } from "./faults.ts";
import { StoppedError } from "./stopped_error.ts";

/** Options of the asynchronous methods of a node. */
export interface CallOptions {
  /** Aborts the wait; the promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** One node's calls in progress. */
export class Calls {
  readonly #open = new Set<AbortController>();
  readonly #onError: ((error: unknown) => void) | undefined;
  #stopped = false;
  #failure: ((action: string, mayHaveRun: boolean) => Error) | undefined;

  /** @param onError Gets the errors of the listeners of {@link onStop}. */
  constructor(onError?: (error: unknown) => void) {
    this.#onError = onError;
  }

  /** The error of a call that the stop has ended, or has refused if not `mayHaveRun`. */
  readonly errorOf = (action: string, mayHaveRun: boolean = true): Error =>
    this.#failure?.(action, mayHaveRun) ?? new StoppedError(action);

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
    if (this.#stopped) throw this.errorOf(action, false);
    const call = new AbortController();
    const abort = () => call.abort(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    this.#open.add(call);
    try {
      const running = run(call.signal);
      running.catch(() => {}); // it continues unobserved after an abort
      return await abortable(running, call.signal);
    } catch (error) {
      throw error instanceof StoppedError ? this.errorOf(action) : error;
    } finally {
      this.#open.delete(call);
      signal?.removeEventListener("abort", abort);
    }
  }

  /**
   * Calls `listener`, perhaps twice, at {@link Calls.stop}, or soon if that was called already.
   *
   * @returns A function that removes the listener soon.
   */
  onStop(listener: () => void): () => void {
    const removed = Promise.withResolvers<void>();
    const notify = () => this.#onError ? runStep(listener, this.#onError) : listener();
    this.run("work", {}, (scope) => {
      scope.addEventListener("abort", notify);
      return removed.promise;
    }).catch(notify);
    return removed.resolve;
  }

  /** Rejects all current and future calls with {@link StoppedError}, or with an error from `failure`. */
  stop(failure?: (action: string, mayHaveRun: boolean) => Error): void {
    this.#failure ??= failure;
    this.#stopped = true;
    for (const call of this.#open) call.abort(this.errorOf("finish the call"));
  }
}
