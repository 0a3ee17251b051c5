/**
 * Cancellation of a transport's outbound connections.
 *
 * @module
 */
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { timeout } from "../../kit/timeout.ts";
import { type Conn, type DialOptions, UnreachableError } from "../transport.ts";

/** The cancellation scope of one connection. */
export interface Life {
  /** Aborts on the caller's signal, on timeout, or when the transport closes. */
  readonly signal: AbortSignal;
  /** Removes the listener from the caller's signal and clears the timer. */
  readonly release: () => void;
}

/** The dialled connections of one transport. */
export class Dialled {
  readonly #lives = new Set<AbortController>();
  readonly #keepAlive: KeepAlive | undefined;
  #closed = false;

  constructor(keepAlive?: KeepAlive) {
    this.#keepAlive = keepAlive;
  }

  /** Calls `open`, which must honour its scope. @throws Errors of `open`, or {@link UnreachableError} once closed. */
  async dial(
    to: string,
    { signal, timeoutMs = Infinity }: DialOptions,
    open: (life: Life) => Promise<Conn>,
  ): Promise<Conn> {
    if (this.#closed) throw new UnreachableError(to, "The transport is closed");
    signal?.throwIfAborted();
    const life = new AbortController();
    const abort = () => life.abort(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    this.#lives.add(life);
    const late = () =>
      life.abort(new UnreachableError(to, `${to} was not done within ${timeoutMs} ms`));
    const timer = timeoutMs === Infinity ? undefined : timeout(timeoutMs, late);
    const untrack = typeof timer === "object" ? this.#keepAlive?.add(timer) : undefined;
    const release = () => {
      untrack?.();
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      this.#lives.delete(life);
    };
    try {
      return await open({ signal: life.signal, release });
    } catch (error) {
      release();
      if (this.#closed) throw new UnreachableError(to, "The transport is closed");
      throw error;
    }
  }

  /** Aborts all connections and rejects further dials. */
  close(): void {
    this.#closed = true;
    this.abortAll(new Error("The transport is closed"));
  }

  abortAll(reason: Error): void {
    for (const life of [...this.#lives]) life.abort(reason);
  }
}
