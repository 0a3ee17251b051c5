/** Keys are collected for this long before a barrier shows that their writes are committed. */
const BARRIER_DELAY_MS = 500;

interface Batch {
  readonly keys: Set<string>;
  readonly dueMs: number;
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

  /** @param barrier Resolves once all that the partition's leader has accepted is committed. */
  constructor(barrier: (partition: number) => Promise<void>) {
    this.#barrier = barrier;
  }

  get isEmpty(): boolean {
    return this.#collecting.size + this.#confirming.size === 0;
  }

  has(partition: number, key: string): boolean {
    return !this.isEmpty && (this.#collecting.get(partition)?.keys.has(key) === true ||
      this.#confirming.get(partition)?.keys.has(key) === true);
  }

  hasPrefix(partition: number, prefix: string): boolean {
    return [this.#collecting, this.#confirming].some((batches) =>
      batches.get(partition)?.keys.values().some((key) => key.startsWith(prefix))
    );
  }

  add(partition: number, key: string, nowMs: number): void {
    if (this.#collecting.get(partition)?.keys.add(key)) return;
    this.#collecting.set(partition, { keys: new Set([key]), dueMs: nowMs + BARRIER_DELAY_MS });
  }

  /** Sends the barriers that are due. */
  tick(nowMs: number): void {
    for (const [partition, batch] of this.#collecting) {
      if (nowMs < batch.dueMs || this.#confirming.has(partition)) continue;
      this.#collecting.delete(partition);
      this.#confirming.set(partition, batch);
      this.#barrier(partition)
        .catch(() => batch.keys.forEach((key) => this.add(partition, key, nowMs)))
        .then(() => this.#confirming.delete(partition));
    }
  }
}
