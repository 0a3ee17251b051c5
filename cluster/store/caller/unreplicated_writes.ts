/** Keys are collected for this long before a barrier shows that their writes are committed. */
const BARRIER_DELAY_MS = 500;
/** A barrier costs a replicated write, so it waits longer while the keys are few and nobody reads them. */
const UNREAD_DELAY_MS = 10_000;
const MAX_UNREAD_KEYS = 256;

interface Batch {
  readonly keys: Set<string>;
  readonly sinceMs: number;
  isRead: boolean;
}

/**
 * The keys that this member wrote with `confirm: "leader"`, until those writes are known to be
 * committed or lost. Its reads of such a key wait at the leader for the commit.
 */
export class UnreplicatedWrites {
  readonly #barrier: (partition: number) => Promise<void>;
  readonly #collecting = new Map<number, Batch>();
  /** The batches whose barrier is in flight. */
  readonly #confirming = new Map<number, Batch>();
  /** All keys start with this. They mostly belong to one limiter, so reads of other stores need no search. */
  #commonPrefix = "";

  /** @param barrier Resolves once all that the partition's leader has accepted is committed. */
  constructor(barrier: (partition: number) => Promise<void>) {
    this.#barrier = barrier;
  }

  get isEmpty(): boolean {
    return this.#collecting.size + this.#confirming.size === 0;
  }

  /** Whether a read of the key must ask the leader. If so, the key's barrier is sent sooner. */
  has(partition: number, key: string): boolean {
    if (this.isEmpty || !key.startsWith(this.#commonPrefix)) return false;
    const batch = this.#collecting.get(partition);
    if (!batch?.keys.has(key)) return this.#confirming.get(partition)?.keys.has(key) === true;
    batch.isRead = true;
    return true;
  }

  /** If false, so is {@link hasPrefix} for every partition. */
  mayHavePrefix(prefix: string): boolean {
    const common = this.#commonPrefix;
    return !this.isEmpty && (prefix.startsWith(common) || common.startsWith(prefix));
  }

  hasPrefix(partition: number, prefix: string): boolean {
    return this.mayHavePrefix(prefix) &&
      [this.#collecting, this.#confirming].some((batches) =>
        batches.get(partition)?.keys.values().some((key) => key.startsWith(prefix))
      );
  }

  add(partition: number, key: string, nowMs: number): void {
    const common = this.isEmpty ? key : this.#commonPrefix;
    let length = 0;
    while (length < common.length && common[length] === key[length]) length++;
    this.#commonPrefix = common.slice(0, length);
    if (this.#collecting.get(partition)?.keys.add(key)) return;
    this.#collecting.set(partition, { keys: new Set([key]), sinceMs: nowMs, isRead: false });
  }

  /** Sends the barriers that are due. */
  tick(nowMs: number): void {
    for (const [partition, batch] of this.#collecting) {
      const isWanted = batch.isRead || batch.keys.size > MAX_UNREAD_KEYS;
      const dueMs = batch.sinceMs + (isWanted ? BARRIER_DELAY_MS : UNREAD_DELAY_MS);
      if (nowMs < dueMs || this.#confirming.has(partition)) continue;
      this.#collecting.delete(partition);
      this.#confirming.set(partition, batch);
      this.#barrier(partition)
        .catch(() => batch.keys.forEach((key) => this.add(partition, key, nowMs)))
        .then(() => this.#confirming.delete(partition));
    }
  }
}
