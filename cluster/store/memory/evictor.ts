/**
 * Eviction. A follower cannot drop an entry by itself, and only leaders see all reads. So a member
 * above a limit gives each leader of its replicas a target, and the leader deletes its least
 * recently used entries through the log.
 *
 * @module
 */
import type { MemberRecord } from "../../coordination/core/state.ts";
import type { MemberContext } from "../../coordination/member_context.ts";
import { chooseVictims, fairBytesPerPartition, oversizedVictims } from "../core/memory/lru.ts";
import type { Replica } from "../core/replica/replica.ts";
import { THRESHOLDS } from "../core/memory/thresholds.ts";
import type { Assignments } from "../server/assignments.ts";
import type { PartitionLeader } from "../server/partition_leader.ts";
import type { StoreStats } from "../stats.ts";
import type { Table } from "../table/table.ts";
import { EVICT, type Eviction, MARK_USED } from "../wire/methods.ts";
import { ALL_DATA, type MemoryBudget } from "./budget.ts";

const MAX_UNREPORTED_READS = 512;
const REPORT_INTERVAL_MS = 250;

/** Options of {@link Evictor}. */
export interface EvictorOptions {
  readonly context: MemberContext;
  readonly budget: MemoryBudget;
  readonly assignments: Assignments;
  readonly leaders: ReadonlyMap<number, PartitionLeader>;
  readonly stats: StoreStats;
}

/** Both sides of eviction on one member. */
export class Evictor {
  readonly #options: EvictorOptions;
  /** The bytes that each leader is deleting. */
  readonly #evictingBytes = new Map<PartitionLeader, number>();
  /** Keys that were read from followers here, with their partitions. */
  readonly #reads = new Map<string, number>();
  #reportedMs = -Infinity;

  constructor(options: EvictorOptions) {
    const { context: { rpc }, leaders } = this.#options = options;
    rpc.serve(EVICT, (eviction) => {
      if (options.assignments.isOwnGeneration(eviction.generation)) this.#evict(eviction);
    });
    rpc.serve(MARK_USED, (reads) => {
      for (const [key, partition] of reads) leaders.get(partition)?.replica.entries.markUsed(key);
    });
  }

  /** Counts a read from a follower as a use. */
  noteRead(partition: number, key: string): void {
    if (this.#options.leaders.has(partition)) return;
    if (this.#reads.set(key, partition).size >= MAX_UNREPORTED_READS) this.#reportReads();
  }

  /** Requests eviction for each limit that this member exceeds. */
  enforce(): void {
    const { storeLimits, maxCacheBytes, replicas: { usage, maxBytes } } = this.#options.budget;
    if (usage.evictableBytes === 0) return;
    if (this.#reads.size > 0 && this.#isReportDue()) this.#reportReads();
    const freeBytes = maxBytes - usage.pinnedBytes - usage.prefixIndexBytes;
    const cacheBytes = Math.max(0, Math.min(freeBytes, maxCacheBytes));
    if (usage.evictableBytes > cacheBytes) this.#request(ALL_DATA, cacheBytes);
    for (const [namespace, limit] of storeLimits) {
      if (usage.bytesOf(namespace) > limit && usage.isEvictable(namespace)) {
        this.#request(namespace, limit);
      }
    }
  }

  #isReportDue(): boolean {
    const { budget, context } = this.#options;
    const { storeLimits, maxCacheBytes, replicas: { usage, maxBytes } } = budget;
    for (const [namespace, limit] of storeLimits) {
      if (usage.bytesOf(namespace) >= THRESHOLDS.nearEviction * limit) return true;
    }
    return usage.dataBytes >= THRESHOLDS.nearEviction * maxBytes ||
      usage.evictableBytes >= THRESHOLDS.nearEviction * maxCacheBytes ||
      context.clock.now() - this.#reportedMs >= REPORT_INTERVAL_MS;
  }

  #reportReads(): void {
    this.#reportedMs = this.#options.context.clock.now();
    const { assignments, context: { rpc, local } } = this.#options;
    for (
      const [leader, reads] of Map.groupBy(this.#reads, (read) => assignments.leaderOf(read[1]))
    ) {
      if (leader !== undefined && leader.id !== local.member) {
        rpc.notify(
          leader.addr,
          MARK_USED,
          reads,
        );
      }
    }
    this.#reads.clear();
  }

  #request(namespace: string, limitBytes: number): void {
    const { assignments, budget, context: { rpc, local } } = this.#options;
    const shares = new Map<MemberRecord | undefined, { bytes: number; partitions: number[] }>();
    for (const [partition, { replica }] of budget.replicas.all) {
      const leader = assignments.leaderOf(partition);
      const share = shares.get(leader) ?? { bytes: 0, partitions: [] };
      shares.set(leader, share);
      share.partitions.push(partition);
      for (const { bytes } of this.#tablesOf(replica, namespace)) share.bytes += bytes;
    }
    const fairBytes = fairBytesPerPartition(
      [...shares.values()],
      limitBytes * THRESHOLDS.evictionTarget,
    );
    for (const [leader, { bytes, partitions }] of shares) {
      const eviction = { partitions, namespace, targetBytes: fairBytes * partitions.length };
      if (leader === undefined || bytes <= eviction.targetBytes) continue;
      if (leader.id === local.member) this.#evict(eviction);
      else rpc.notify(leader.addr, EVICT, { ...eviction, generation: assignments.generation });
    }
  }

  #evict({ partitions, namespace, targetBytes }: Eviction): void {
    const { leaders, context, stats } = this.#options;
    const owners = new Map<Table, PartitionLeader>();
    let excessBytes = -targetBytes;
    for (const partition of partitions) {
      const leader = leaders.get(partition);
      if (leader === undefined) continue;
      excessBytes -= this.#evictingBytes.get(leader) ?? 0;
      for (const table of this.#tablesOf(leader.replica, namespace)) {
        excessBytes += table.bytes;
        owners.set(table, leader);
      }
    }
    if (excessBytes <= 0) return;
    const tables = [...owners.keys()], oversized = oversizedVictims(tables, targetBytes);
    const victims = oversized.length > 0
      ? oversized
      : chooseVictims(tables, excessBytes, context.random());
    for (const [leader, own] of Map.groupBy(victims, ({ table }) => owners.get(table)!)) {
      // Its victims are skipped, not replaced by newer entries of other partitions.
      if (this.#evictingBytes.has(leader)) continue;
      this.#evictingBytes.set(
        leader,
        own.reduce((sum, { table, slot }) => sum + table.bytesAt(slot), 0),
      );
      for (const [table, { length }] of Map.groupBy(own, ({ table }) => table)) {
        const counters = stats.ofNamespace(table.prefix);
        if (counters !== undefined) counters.evictions += length;
      }
      leader.step({ type: "discard", keys: own.map(({ table, slot }) => table.keyAt(slot)) });
      leader.step({
        type: "barrier",
        caller: { resolve: () => this.#evictingBytes.delete(leader) },
      });
    }
  }

  #tablesOf({ entries }: Replica, namespace: string): Table[] {
    const { usage } = this.#options.budget.replicas;
    const tables = namespace === ALL_DATA
      ? [...entries.tables.values()]
      : [entries.tables.get(namespace)];
    return tables.filter((table): table is Table =>
      table !== undefined && usage.isEvictable(table.prefix)
    );
  }
}
