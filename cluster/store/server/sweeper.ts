import type { Clock } from "../../../kit/clock.ts";
import type { Faults } from "../../../kit/faults.ts";
import type { ExpiryClock } from "./expiry_clock.ts";
import type { PartitionLeader } from "./partition_leader.ts";
import type { Replicas } from "./replicas.ts";

/** Deletions in one turn of the event loop: a few milliseconds. */
const SLICE_ENTRIES = 1_024;
/** Deletions in flight, so that followers get them in slices too. */
const MAX_IN_FLIGHT = 2 * SLICE_ENTRIES;

/** Options of {@link Sweeper}. */
export interface SweeperOptions {
  readonly clock: Clock;
  readonly fail: Faults["fail"];
  readonly expiryClock: ExpiryClock;
  readonly replicas: Replicas;
  readonly leaders: ReadonlyMap<number, PartitionLeader>;
}

/** Frees expired entries and deduplication records that nobody reads. */
export class Sweeper {
  readonly #options: SweeperOptions;
  readonly #deleting = new Set<PartitionLeader>();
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
      if (leader !== undefined) quota -= this.#expire(partition, leader, expiryMs);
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
    const window = this.#window;
    window.inFlight += keys.length;
    this.#deleting.add(leader);
    leader.step({ type: "discard", keys });
    leader.settled().then((isCommitted) => {
      window.inFlight -= keys.length;
      this.#deleting.delete(leader);
      if (isCommitted && keys.length === SLICE_ENTRIES) this.#remaining.push(partition);
      if (this.#cancel === undefined) this.#slice();
    }).catch(this.#options.fail);
    return keys.length;
  }
}
