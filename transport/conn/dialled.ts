/**
 * Connections that a transport dialled, or is dialling, and what ends them from outside.
 *
 * @module
 */
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { timeout } from "../../kit/timeout.ts";
import { type Conn, type DialOptions, UnreachableError } from "../transport.ts";

/** What ends one connection from outside, and what to call when it has ended. */
export interface Life {
  /** Aborts when the caller wants it, when its time is over, and when the transport closes. */
  readonly signal: AbortSignal;
  /** Lets go of the caller's signal and of the timer. */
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

  /** Dials by `open`, which keeps to the life that it is given. @throws What `open` throws, and {@link UnreachableError} once closed. */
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

  /** Ends all of them, and dials no more. */
  close(): void {
    this.#closed = true;
    this.abortAll(new Error("The transport is closed"));
  }

  /** Ends all of them. */
  abortAll(reason: Error): void {
    for (const life of [...this.#lives]) life.abort(reason);
  }
}
