/**
 * Delays commit notifications so they can be piggybacked.
 *
 * Sequential proposals would cost two messages per command and follower: an empty append with the
 * commit index, then the next entry, which also carries it. An empty append therefore waits two
 * event loop turns, and is dropped if entries for the same member supersede it.
 *
 * To Raft this is ordinary loss or delay. Messages are never reordered.
 *
 * @module
 */
import type { NodeId } from "../core/entry.ts";
import type { AppendMessage } from "../core/message.ts";

/** Options of {@link HeldAppends}. */
export interface HeldAppendsOptions {
  /** Schedules a callback in a later event loop turn. */
  readonly defer: (callback: () => void) => void;
  readonly send: (message: AppendMessage) => void;
}

/** Sends appends in order, delaying empty ones and dropping those that are superseded. */
export class HeldAppends {
  readonly #options: HeldAppendsOptions;
  readonly #held = new Map<NodeId, AppendMessage>();
  #deferred = false;

  constructor(options: HeldAppendsOptions) {
    this.#options = options;
  }

  /** Sends an append, or delays it if it is empty. */
  push(message: AppendMessage): void {
    const { send } = this.#options;
    const held = this.#held.get(message.to);
    if (held !== undefined) {
      this.#held.delete(message.to);
      if (!supersedes(message, held)) send(held);
    }
    if (message.entries.length > 0) return send(message);
    this.#held.set(message.to, message);
    if (this.#deferred) return;
    this.#deferred = true;
    // The caller sees the commit and proposes in the first turn. That batch is sent in the second.
    this.#options.defer(() => this.#options.defer(() => this.#flush()));
  }

  /** Drops held appends. */
  clear(): void {
    this.#held.clear();
  }

  #flush(): void {
    this.#deferred = false;
    const waiting = [...this.#held.values()];
    this.#held.clear();
    for (const message of waiting) this.#options.send(message);
  }
}

/** Whether `later` makes the empty append `earlier` redundant. */
function supersedes(later: AppendMessage, earlier: AppendMessage): boolean {
  return later.term >= earlier.term && later.prevIndex >= earlier.prevIndex &&
    later.commit >= earlier.commit;
}
