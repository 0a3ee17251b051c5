/**
 * Decides whether a component's timers and sockets keep the process alive.
 *
 * @module
 */

/** A timer, socket or server. */
export interface Handle {
  unref(): unknown;
}

/** The handles of one component. They keep the process alive until {@link KeepAlive.unref}. */
export class KeepAlive implements Handle {
  readonly #handles = new Set<Handle>();
  #hasRef = true;

  /** Tracks an open handle. @returns A function to call when the handle has closed. */
  add(handle: Handle): () => void {
    if (this.#hasRef) this.#handles.add(handle);
    else handle.unref();
    return () => void this.#handles.delete(handle);
  }

  /** Lets the process exit while present and future handles are open. */
  unref(): void {
    this.#hasRef = false;
    for (const handle of this.#handles) handle.unref();
    this.#handles.clear();
  }
}

/** Keeps the process alive until a promise settles. */
export function keepAliveDuring<T>(promise: Promise<T>): Promise<T> {
  const timer = setInterval(() => {}, 60_000);
  return promise.finally(() => clearInterval(timer));
}
