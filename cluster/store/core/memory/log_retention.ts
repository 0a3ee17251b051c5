/**
 * How much of their logs a member's replicas retain. Entries are stored outside the JavaScript heap,
 * but changes are on it, so both the memory budget and the heap's limit bound them.
 *
 * @module
 */
import type { Usage } from "./usage.ts";

const MIB = 1024 * 1024;
/** Committed changes that are retained for lagging replicas, over all partitions. */
const RETAINED_BYTES = 64 * MIB;
/** With persistence more are useful, as long as they are smaller than a snapshot. */
const RETAINED_BYTES_WITH_DISK = 512 * MIB;
/** While no replica lags, only those that a replica may not know to be committed when it restarts from its disk, or that a database may lose in a failover. */
const RETAINED_CHANGES = 2_048;
/** V8's heap limit includes a young generation of up to this size, where nothing can stay. */
const MAX_YOUNG_BYTES = 192 * MIB;

/** The memory of one member. */
export interface MemberMemory {
  readonly usage: Pick<Usage, "entryBytes" | "dataBytes" | "logBytes">;
  /** The memory budget. */
  readonly maxBytes: number;
  readonly heapLimitBytes: number;
}

/**
 * The most that one kind of changes may take of the heap: the retained ones, or the uncommitted ones.
 * It is an eighth of the old generation, since a string can take twice the size that is counted.
 */
export function heapShareBytes(heapLimitBytes: number): number {
  return Math.max(heapLimitBytes - MAX_YOUNG_BYTES, heapLimitBytes / 4) / 8;
}

/**
 * The committed changes that all logs together retain. They use what the data leaves of the budget.
 * With a disk they get a tenth of it in any case, or a restart at a full budget would copy all data.
 */
export function retainedBytes(
  { usage, maxBytes, heapLimitBytes }: MemberMemory,
  hasDisk: boolean,
  hasLaggingPeer: boolean,
): number {
  const wantedBytes = hasLaggingPeer && hasDisk
    ? Math.max(RETAINED_BYTES, Math.min(RETAINED_BYTES_WITH_DISK, usage.entryBytes))
    : RETAINED_BYTES;
  const roomBytes = Math.max(maxBytes - usage.dataBytes, hasDisk ? maxBytes / 10 : 0);
  return Math.min(wantedBytes, maxBytes / 4, roomBytes, heapShareBytes(heapLimitBytes));
}

/** The committed changes that one of a member's logs retains. */
export function retainedChanges(replicaCount: number, hasLaggingPeer: boolean): number {
  return hasLaggingPeer ? Infinity : Math.max(4, RETAINED_CHANGES / replicaCount);
}

/** Whether logs may exceed {@link retainedBytes}, to keep the changes that snapshot transfers need. */
export function hasRoomForTransfers({ usage, maxBytes, heapLimitBytes }: MemberMemory): boolean {
  return usage.logBytes < Math.min(maxBytes / 2, 2 * heapShareBytes(heapLimitBytes));
}
