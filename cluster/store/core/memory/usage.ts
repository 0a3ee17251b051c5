import type { Change } from "../change.ts";
import { PrefixTable } from "../prefixes/prefix_table.ts";

/** The memory of one namespace, over all replicas of a member. */
export interface NamespaceUsage {
  bytes: number;
  isEvictable: boolean;
}

/** The memory of one queue, and the number of replicas that count into it. */
export interface SharedBytes {
  bytes: number;
  replicas: number;
}

/** The memory of each queue of one kind, over all replicas of a member. */
export class QueueUsage {
  readonly #queues = new Map<string, SharedBytes>();

  get all(): ReadonlyMap<string, Readonly<SharedBytes>> {
    return this.#queues;
  }

  /** The counter that a replica adds a queue's bytes to, until {@link close}. */
  open(queue: string): SharedBytes {
    const shared = this.#queues.get(queue) ?? { bytes: 0, replicas: 0 };
    if (shared.replicas++ === 0) this.#queues.set(queue, shared);
    return shared;
  }

  close(queue: string): void {
    if (--this.#queues.get(queue)!.replicas === 0) this.#queues.delete(queue);
  }
}

/** The memory of a managed consumer, over all replicas of a member. */
export interface ManagedUsage {
  readonly queues: QueueUsage;
  /** This many replicas have entries of the consumer. */
  replicas: number;
}

/** Counts the memory of a member's replicas as it changes. */
export class Usage {
  /** A cache of local reads. It learns of each change before that is acknowledged or committed. */
  readers: { invalidate(key: string): void; invalidateAll(): void } | undefined;
  entryBytes: number = 0;
  /** The part of `entryBytes` in stores with an eviction policy. */
  evictableBytes: number = 0;
  deduplicationBytes: number = 0;
  /** The counts of rate limiters that leaders have not logged yet. */
  pendingHitBytes: number = 0;
  /** The indexes for `list` and `clear`. They are dropped before they could fill the budget. */
  prefixIndexBytes: number = 0;
  allowsPrefixIndexes: boolean = true;
  /** It summarises those indexes, and its memory counts among theirs. */
  readonly prefixTable: PrefixTable = new PrefixTable(this);
  /**
   * A local `list` sets a partition's flag once it has found the replica current, with all changes
   * committed. Every later transition of that replica clears the flag, as does a new cluster state.
   */
  readonly isQuiet: boolean[] = [];
  /** All changes in logs. */
  logBytes: number = 0;
  /** The part of `logBytes` that is not known to be committed. */
  uncommittedBytes: number = 0;
  /** A logical clock for LRU: it ticks with each read and write. */
  tick: number = 0;
  /** With a database: which changes it must have. */
  persistence: { covers(change: Change): boolean; keeps(key: string): boolean } | undefined;
  readonly queues: QueueUsage = new QueueUsage();
  readonly #managed = new Map<string, ManagedUsage>();
  readonly #namespaces = new Map<string, NamespaceUsage>();
  #evictable: ReadonlySet<string> = new Set();

  /** Entries, deduplication records, pending hits and prefix indexes. */
  get dataBytes(): number {
    return this.entryBytes + this.deduplicationBytes + this.pendingHitBytes + this.prefixIndexBytes;
  }

  /** Data that eviction cannot free. */
  get pinnedBytes(): number {
    return this.entryBytes + this.deduplicationBytes + this.pendingHitBytes - this.evictableBytes;
  }

  get namespaces(): ReadonlyMap<string, Readonly<NamespaceUsage>> {
    return this.#namespaces;
  }

  bytesOf(namespace: string): number {
    return this.#namespaces.get(namespace)?.bytes ?? 0;
  }

  /** A queue's part of `entryBytes`. */
  bytesOfQueue(queue: string): number {
    return this.queues.all.get(queue)?.bytes ?? 0;
  }

  /** Returns the counters of a managed consumer, which are created on first use. */
  managed(namespace: string): ManagedUsage {
    if (!this.#managed.has(namespace)) {
      this.#managed.set(namespace, { queues: new QueueUsage(), replicas: 0 });
    }
    return this.#managed.get(namespace)!;
  }

  isEvictable(namespace: string): boolean {
    return this.#evictable.has(namespace);
  }

  add(namespace: string, bytes: number): void {
    if (bytes === 0) return;
    let usage = this.#namespaces.get(namespace);
    if (usage === undefined) {
      usage = { bytes: 0, isEvictable: this.isEvictable(namespace) };
      this.#namespaces.set(namespace, usage);
    }
    this.entryBytes += bytes;
    if (usage.isEvictable) this.evictableBytes += bytes;
    usage.bytes += bytes;
    if (usage.bytes === 0) this.#namespaces.delete(namespace);
  }

  setEvictable(namespaces: Iterable<string>): void {
    this.#evictable = new Set(namespaces);
    this.evictableBytes = 0;
    for (const [namespace, usage] of this.#namespaces) {
      usage.isEvictable = this.isEvictable(namespace);
      if (usage.isEvictable) this.evictableBytes += usage.bytes;
    }
  }
}
