/** A listener is forgotten this long after its last heartbeat. */
export const LISTENER_TTL_MS = 15_000;
const MAX_LISTENERS = 65_536;

/** A `Worker` or `QueueEvents`. */
export interface Listener {
  readonly queue: string;
  readonly name: string;
  /** Names its process. */
  readonly host: string;
}

/** The listeners of a partition's queues. They announce themselves to each leader. */
export class Listeners {
  /** In the order of their heartbeats. */
  readonly #byId = new Map<
    string,
    Listener & { readonly sinceMs: number; readonly untilMs: number }
  >();

  announce(id: string, listener: Listener, nowMs: number): void {
    const sinceMs = this.#byId.get(id)?.sinceMs ?? nowMs;
    this.#byId.delete(id);
    this.#expire(nowMs);
    if (this.#byId.size >= MAX_LISTENERS) return;
    this.#byId.set(id, { ...listener, sinceMs, untilMs: nowMs + LISTENER_TTL_MS });
  }

  delete(id: string): void {
    this.#byId.delete(id);
  }

  /** `ageMs` is the time since its first announcement to this leader. */
  of(queue: string, nowMs: number): { name: string; host: string; ageMs: number }[] {
    this.#expire(nowMs);
    return [...this.#byId.values()].filter((listener) => listener.queue === queue)
      .map(({ name, host, sinceMs }) => ({ name, host, ageMs: nowMs - sinceMs }));
  }

  /** By queue. BullMQ ends the name of a `QueueEvents` with `:qe`. */
  countWorkers(nowMs: number): ReadonlyMap<string, number> {
    this.#expire(nowMs);
    const counts = new Map<string, number>();
    for (const { queue, name } of this.#byId.values()) {
      if (!name.endsWith(":qe")) counts.set(queue, (counts.get(queue) ?? 0) + 1);
    }
    return counts;
  }

  #expire(nowMs: number): void {
    for (const [id, { untilMs }] of this.#byId) {
      if (untilMs > nowMs) return;
      this.#byId.delete(id);
    }
  }
}
