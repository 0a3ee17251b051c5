/** The memory for all packet requests of a member with a secret, which it checks only in whole packets. */
const MAX_BYTES = 2 * 1024 * 1024;
/** Charged for each request, so that empty ones cannot exhaust `maxRequests`. */
const REQUEST_BYTES = 4 * 1024;

/** A request whose body is being received. */
export interface Evictable {
  onEvicted(): void;
}

/** Bounds unfinished requests by evicting the oldest, so that stalled ones cannot lock members out. */
export class UntrustedBodies {
  readonly #held = new Map<Evictable, number>();
  #bytes = 0;

  /** Starts to track a request. */
  add(body: Evictable): void {
    this.#held.set(body, 0);
    this.charge(body, REQUEST_BYTES);
  }

  /** Returns whether the request may hold these further bytes. */
  charge(body: Evictable, bytes: number): boolean {
    const heldBytes = this.#held.get(body);
    if (heldBytes === undefined) return false;
    this.#held.set(body, heldBytes + bytes);
    this.#bytes += bytes;
    while (this.#bytes > MAX_BYTES) {
      const [oldest] = this.#held.keys();
      this.delete(oldest!);
      oldest!.onEvicted();
    }
    return this.#held.has(body);
  }

  /** Frees a request's share. */
  delete(body: Evictable): void {
    this.#bytes -= this.#held.get(body) ?? 0;
    this.#held.delete(body);
  }
}
