/**
 * Cancellation of a transport's outbound connections.
 *
 * @module
 */
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { timeout } from "../../kit/scheduling/system_timeouts.ts";
import { type Conn, type DialOptions, UnreachableError } from "../transport.ts";

/** The cancellation scope of one connection. */
export interface DialScope {
  /** Aborts on the caller's signal, on timeout, or when the transport closes. */
  readonly signal: AbortSignal;
  /** Removes the listener from the caller's signal and clears the timer. */
  readonly release: () => void;
}

/** The dialled connections of one transport. */
export class OutboundConns {
  readonly #scopes = new Set<AbortController>();
  readonly #keepAlive: KeepAlive | undefined;
  #closed = false;

  constructor(keepAlive?: KeepAlive) {
    this.#keepAlive = keepAlive;
  }

  /** Calls `open`, which must honour its scope. @throws Errors of `open`, or {@link UnreachableError} once closed. */
  async dial(
    to: string,
    { signal, timeoutMs = Infinity }: DialOptions,
    open: (scope: DialScope) => Promise<Conn>,
  ): Promise<Conn> {
    if (this.#closed) throw new UnreachableError(to, "The transport is closed");
    signal?.throwIfAborted();
    const scope = new AbortController();
    const abort = () => scope.abort(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    this.#scopes.add(scope);
    const onTimeout = () =>
      scope.abort(
        new UnreachableError(to, `The connection to ${to} did not finish within ${timeoutMs} ms`),
      );
    const timer = timeoutMs === Infinity ? undefined : timeout(timeoutMs, onTimeout);
    const untrack = typeof timer === "object" ? this.#keepAlive?.add(timer) : undefined;
    const release = () => {
      untrack?.();
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      this.#scopes.delete(scope);
    };
    try {
      return await open({ signal: scope.signal, release });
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
    for (const scope of [...this.#scopes]) scope.abort(reason);
  }
}
