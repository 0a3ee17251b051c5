/**
 * Bounds the memory of a partition's events. They matter least, so they go before anything is refused.
 *
 * @module
 */
import { TRIM_SHARE } from "../../../store/core/reserve.ts";
import type { Memory } from "./memory.ts";
import type { Transaction } from "./transaction.ts";

/** Of the budget, for the events of all partitions. */
const EVENT_SHARE = 1 / 8;
const TRIMMED_EVENT_SHARE = 1 / 64;
/** A listener that keeps up has read an event by this age. Younger ones stay, up to the usage below. */
const GRACE_MS = 2_000;
const GRACE_END_SHARE = 0.9;
/** In one step. */
const MAX_DROPPED_ENTRIES = 2_000;

export function maxEventBytes({ share, budgetBytes, partitions }: Memory): number {
  const eventShare = share >= TRIM_SHARE ? TRIMMED_EVENT_SHARE : EVENT_SHARE;
  return eventShare * budgetBytes / Math.max(1, partitions);
}

/** Drops the oldest stored events of some queues while all take too much. Each queue keeps its fair share. */
export function dropSurplusEvents(transaction: Transaction, names: Iterable<string>): void {
  const { leader, now: { memory, wallMs } } = transaction;
  const maxBytes = maxEventBytes(memory), fairBytes = maxBytes / leader.indexes.size;
  const beforeMs = memory.share < GRACE_END_SHARE ? wallMs - GRACE_MS : Infinity;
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
