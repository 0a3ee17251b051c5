/**
 * Bounds the memory of a partition's events. They matter least, so they go before anything is refused.
 *
 * @module
 */
import { PORTIONS, THRESHOLDS } from "../../../store/core/memory/thresholds.ts";
import type { Memory } from "./memory.ts";
import type { Transaction } from "./transaction.ts";

/** A listener that keeps up has read an event by this age. Younger ones stay, up to the threshold `graceEnd`. */
const GRACE_MS = 2_000;
/** One step drops no more. */
const MAX_DROPPED_ENTRIES = 2_000;

export function maxEventBytes({ share, budgetBytes, partitions }: Memory): number {
  const eventShare = share >= THRESHOLDS.trim ? PORTIONS.trimmedEvents : PORTIONS.events;
  return eventShare * budgetBytes / Math.max(1, partitions);
}

/** Drops the oldest stored events of some queues while all take too much. Each queue keeps its fair share. */
export function dropSurplusEvents(transaction: Transaction, names: Iterable<string>): void {
  const { leader, now: { memory, wallMs } } = transaction;
  const maxBytes = maxEventBytes(memory), fairBytes = maxBytes / leader.indexes.size;
  const beforeMs = memory.share < THRESHOLDS.graceEnd ? wallMs - GRACE_MS : Infinity;
  let left = MAX_DROPPED_ENTRIES;
  for (const name of names) {
    const index = leader.indexes.get(name);
    while (index !== undefined && index.eventBytes > fairBytes) {
      if (leader.eventBytes <= maxBytes || left === 0) return;
      if (!transaction.queue(name).events.dropOldest(beforeMs)) break;
      left--;
    }
  }
}
