import { retransmitLimit } from "../formulas.ts";

/** A message queued for a limited number of transmissions. */
export interface Broadcast {
  /** A newer broadcast of the same name replaces this one. */
  readonly name: string;
  /** The encoded message. */
  readonly bytes: Uint8Array;
  /** Called when the broadcast reaches the retransmit limit, or is replaced or pruned. */
  readonly finished?: () => void;
}

interface Entry extends Broadcast {
  readonly id: number;
  transmits: number;
  /** Marks the entry for lazy removal from its bucket. */
  removed: boolean;
}

/**
 * A binary heap of entries with equal transmit count and length, newest first. Removed entries are
 * swept when they exceed half the heap, which amortizes the cost.
 */
class Bucket {
  #heap: Entry[] = [];
  #removed = 0;

  get isEmpty(): boolean {
    return this.#removed === this.#heap.length;
  }

  add(entry: Entry): void {
    const heap = this.#heap;
    let at = heap.length;
    for (let parent; at > 0 && heap[parent = at - 1 >> 1]!.id < entry.id; at = parent) {
      heap[at] = heap[parent]!;
    }
    heap[at] = entry;
  }

  remove(entry: Entry): void {
    entry.removed = true;
    if (++this.#removed * 2 <= this.#heap.length) return;
    this.#heap = this.#heap.filter(({ removed }) => !removed).sort((a, b) => b.id - a.id);
    this.#removed = 0;
  }

  /** Removes and returns the newest. */
  take(): Entry | undefined {
    let entry = this.#pop();
    for (; entry?.removed; entry = this.#pop()) this.#removed--;
    return entry;
  }

  #pop(): Entry | undefined {
    const heap = this.#heap;
    const top = heap[0];
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return top;
    let at = 0;
    for (let child = 1; child < heap.length; child = at * 2 + 1) {
      if (child + 1 < heap.length && heap[child + 1]!.id > heap[child]!.id) child++;
      if (heap[child]!.id < last.id) break;
      heap[at] = heap[child]!;
      at = child;
    }
    heap[at] = last;
    return top;
  }
}

/** The entries of one transmit count, by length. Lengths descend; few differ in practice. */
class Tier {
  readonly #lengths: number[] = [];
  readonly #buckets = new Map<number, Bucket>();

  add(entry: Entry): void {
    const length = entry.bytes.length;
    let bucket = this.#buckets.get(length);
    if (bucket === undefined) {
      this.#buckets.set(length, bucket = new Bucket());
      this.#lengths.splice(this.#firstAtMost(length), 0, length);
    }
    bucket.add(entry);
  }

  remove(entry: Entry): void {
    const length = entry.bytes.length;
    const bucket = this.#buckets.get(length)!;
    bucket.remove(entry);
    if (bucket.isEmpty) this.#forget(length);
  }

  /** Removes and returns the longest entry of at most `maxBytes`, the newest among equals. */
  take(maxBytes: number): Entry | undefined {
    const length = this.#lengths[this.#firstAtMost(maxBytes)];
    if (length === undefined) return undefined;
    const bucket = this.#buckets.get(length)!;
    const entry = bucket.take();
    if (bucket.isEmpty) this.#forget(length);
    return entry;
  }

  #forget(length: number): void {
    this.#buckets.delete(length);
    this.#lengths.splice(this.#firstAtMost(length), 1);
  }

  #firstAtMost(length: number): number {
    let low = 0;
    let high = this.#lengths.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#lengths[middle]! > length) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/**
 * The retransmit queue of SWIM's dissemination: fewest transmissions first, then longest, then newest. A broadcast leaves it after
 * `retransmitLimit(n)` packets. Enqueue and take cost O(log n) plus the number of distinct lengths.
 */
export class BroadcastQueue {
  readonly #tiers: Tier[] = [];
  readonly #byName = new Map<string, Entry>();
  readonly #retransmitMult: number;
  readonly #maxEntries: number;
  // Never reset: two entries of one id in one bucket would hide each other.
  #nextId = 0;

  /** @param maxEntries Above this size, the most transmitted entry is dropped. */
  constructor(retransmitMult: number, maxEntries: number) {
    this.#retransmitMult = retransmitMult;
    this.#maxEntries = maxEntries;
  }

  /** Broadcasts waiting. */
  get size(): number {
    return this.#byName.size;
  }

  /** Adds a broadcast in place of the one of the same name, which counts as finished. */
  enqueue(broadcast: Broadcast): void {
    this.drop(broadcast.name);
    const entry: Entry = { ...broadcast, id: this.#nextId++, transmits: 0, removed: false };
    this.#byName.set(entry.name, entry);
    this.#tier(0).add(entry);
    if (this.#byName.size > this.#maxEntries) this.#prune(entry);
  }

  /** Drops a broadcast, which counts as finished. */
  drop(name: string): void {
    const entry = this.#byName.get(name);
    if (entry !== undefined) this.#finish(entry);
  }

  /**
   * Returns the broadcasts that fit in one packet, and counts them as transmitted.
   *
   * @param overheadBytes Added to the length of each.
   * @param options `maxBytes`: free space in the packet; `n`: the cluster size, for the retransmit limit.
   */
  take(
    overheadBytes: number,
    options: { readonly maxBytes: number; readonly n: number },
  ): readonly Uint8Array[] {
    if (this.#byName.size === 0) return NONE;
    const limit = retransmitLimit(options.n, this.#retransmitMult);
    const taken: Entry[] = [];
    let used = 0;
    for (const tier of this.#tiers) {
      for (;;) {
        const free = options.maxBytes - used - overheadBytes;
        const entry = free > 0 ? tier.take(free) : undefined;
        if (entry === undefined) break;
        used += overheadBytes + entry.bytes.length;
        taken.push(entry);
      }
    }
    for (const entry of taken) {
      entry.transmits++;
      if (entry.transmits < limit) this.#tier(entry.transmits).add(entry);
      else {
        this.#byName.delete(entry.name);
        entry.finished?.();
      }
    }
    return taken.map((entry) => entry.bytes);
  }

  #tier(transmits: number): Tier {
    while (this.#tiers.length <= transmits) this.#tiers.push(new Tier());
    return this.#tiers[transmits]!;
  }

  #finish(entry: Entry): void {
    this.#tier(entry.transmits).remove(entry);
    this.#byName.delete(entry.name);
    entry.finished?.();
  }

  #prune(newest: Entry): void {
    for (let transmits = this.#tiers.length - 1; transmits >= 0; transmits--) {
      const tier = this.#tiers[transmits]!;
      let entry = tier.take(Infinity);
      if (entry === newest) {
        // In tier 0, drop the longest entry other than the one just enqueued.
        entry = tier.take(Infinity);
        tier.add(newest);
      }
      if (entry === undefined) continue;
      tier.add(entry);
      return this.#finish(entry);
    }
  }
}

const NONE: readonly Uint8Array[] = Object.freeze([]);
