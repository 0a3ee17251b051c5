import type { Clock } from "../../../kit/clock.ts";
import type { Faults } from "../../../kit/faults.ts";
import type { Write } from "../core/change.ts";
import { TOMBSTONES } from "../core/keys.ts";
import { hiddenDeletions } from "../core/replica/tombstones.ts";
import type { ExpiryClock } from "./expiry_clock.ts";
import type { PartitionLeader } from "./partition_leader.ts";
import type { Replicas } from "./replicas.ts";

/** Deletions in one turn of the event loop: a few milliseconds. */
const SLICE_ENTRIES = 1_024;
/** Deletions in flight, so that followers get them in slices too. */
const MAX_IN_FLIGHT = 2 * SLICE_ENTRIES;
/** Keys under a tombstone in one change. An object that refills and clears in a loop rarely outruns this. */
const HIDDEN_SLICE_ENTRIES = 4 * SLICE_ENTRIES;

/** Options of {@link Sweeper}. */
export interface SweeperOptions {
  readonly clock: Clock;
  readonly fail: Faults["fail"];
  readonly expiryClock: ExpiryClock;
  readonly replicas: Replicas;
  readonly leaders: ReadonlyMap<number, PartitionLeader>;
}

/** Frees expired entries and deduplication records that nobody reads, and what tombstones hide. */
export class Sweeper {
  readonly #options: SweeperOptions;
  readonly #deleting = new Set<PartitionLeader>();
  readonly #hidden = new WeakMap<PartitionLeader, Iterator<Write[], undefined>>();
  /** Replaced at each start, so that a partition that cannot commit holds up no other for long. */
  #window = { inFlight: 0 };
  #remaining: number[] = [];
  #cancel: (() => void) | undefined;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  /** Starts a pass over all partitions, unless one is in progress. */
  start(): void {
    const { replicas } = this.#options;
    this.#remaining = [...new Set([...this.#remaining, ...replicas.all.keys()])];
    this.#window = { inFlight: 0 };
    this.#slice();
  }

  close(): void {
    this.#cancel?.();
    this.#remaining = [];
  }

  #slice(): void {
    const { replicas, leaders, clock, expiryClock } = this.#options;
    const { expiryMs } = expiryClock.now(false);
    let quota = SLICE_ENTRIES;
    while (this.#remaining.length > 0 && quota > 0 && this.#window.inFlight < MAX_IN_FLIGHT) {
      const partition = this.#remaining.shift()!;
      const replica = replicas.get(partition)?.replica;
      const leader = leaders.get(partition);
      if (leader !== undefined) {
        quota -= this.#expire(partition, leader, expiryMs) || this.#deleteHidden(partition, leader);
      }
      const records = replica?.deduplication.expire(replica.timeMs, SLICE_ENTRIES) ?? 0;
      if (records === SLICE_ENTRIES) this.#remaining.push(partition);
      quota -= records;
    }
    this.#cancel?.();
    this.#cancel = quota > 0 ? undefined : clock.setTimer(1, () => this.#slice());
  }

  /** Returns how many deletions it appended. */
  #expire(partition: number, leader: PartitionLeader, expiryMs: number): number {
    const { entries } = leader.replica;
    if (entries.earliestExpiryMs > expiryMs || this.#deleting.has(leader) || !leader.ready) {
      return 0;
    }
    const keys: string[] = [];
    for (const table of entries.tables.values()) {
      if (keys.length === SLICE_ENTRIES) break;
      for (const slot of table.expiry.expired(expiryMs, SLICE_ENTRIES - keys.length)) {
        keys.push(table.keyAt(slot));
      }
    }
    if (keys.length === 0) return 0;
    leader.step({ type: "discard", keys });
    const hasMore = keys.length === SLICE_ENTRIES || entries.groups.has(TOMBSTONES);
    return this.#track(partition, leader, keys.length, hasMore);
  }

  /** Returns its share of the quota. */
  #deleteHidden(partition: number, leader: PartitionLeader): number {
    const { replica, replica: { entries } } = leader;
    if (!entries.groups.has(TOMBSTONES) || this.#deleting.has(leader) || !leader.ready) return 0;
    let deletions = this.#hidden.get(leader)?.next().value;
    if (deletions === undefined) {
      const isDirty = (key: string) => replica.isDirty(key);
      const batches = hiddenDeletions(entries, isDirty, HIDDEN_SLICE_ENTRIES);
      this.#hidden.set(leader, batches);
      deletions = batches.next().value!;
    }
    const isRefused = deletions.length > 0 && typeof leader.append(deletions) === "string";
    if (!isRefused) return this.#track(partition, leader, HIDDEN_SLICE_ENTRIES, true);
    this.#hidden.delete(leader);
    return SLICE_ENTRIES;
  }

  /** Counts deletions as in flight until they are committed. Returns their number. */
  #track(partition: number, leader: PartitionLeader, count: number, hasMore: boolean): number {
    const window = this.#window;
    window.inFlight += count;
    this.#deleting.add(leader);
    leader.settled().then((isCommitted) => {
      window.inFlight -= count;
      this.#deleting.delete(leader);
      if (!isCommitted) this.#hidden.delete(leader);
      else if (hasMore) this.#remaining.push(partition);
      if (this.#cancel === undefined) this.#slice();
    }).catch(this.#options.fail);
    return count;
  }
}
