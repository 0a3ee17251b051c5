/**
 * Approximate LRU by sampling, which needs no list and no work on a read.
 *
 * @module
 */
import type { Table } from "../../table/table.ts";

const SAMPLES_PER_VICTIM = 8;
const MIN_SAMPLES = 128;
const MAX_VICTIMS = 1_024;

/** An entry to evict. */
export interface Victim {
  readonly table: Table;
  readonly slot: number;
  readonly lastUse: number;
}

/** The entries that exceed a target by themselves. They go first, or each would displace all older ones and then go too. */
export function oversizedVictims(tables: readonly Table[], targetBytes: number): Victim[] {
  const victims: Victim[] = [];
  for (const table of tables) {
    for (const slot of table.slotsAbove(targetBytes, MAX_VICTIMS - victims.length)) {
      victims.push({ table, slot, lastUse: table.lastUseAt(slot) });
    }
  }
  return victims;
}

/** Chooses the oldest of a sample of entries, up to `bytes`. `random` is from 0 to below 1. */
export function chooseVictims(tables: readonly Table[], bytes: number, random: number): Victim[] {
  const size = tables.reduce((sum, table) => sum + table.size, 0);
  const totalBytes = tables.reduce((sum, table) => sum + table.bytes, 0);
  const count = Math.min(MAX_VICTIMS, Math.ceil(bytes * size / totalBytes));
  const stride = Math.max(1, size / Math.max(MIN_SAMPLES, count * SAMPLES_PER_VICTIM));
  const sample: Victim[] = [];
  let at = random * stride;
  for (const table of tables) {
    for (; at < table.size; at += stride) {
      sample.push({ table, slot: at | 0, lastUse: table.lastUseAt(at | 0) });
    }
    at -= table.size;
  }
  const newest = Float64Array.from(sample, ({ lastUse }) => lastUse).sort()[count - 1] ?? Infinity;
  const victims: Victim[] = [];
  for (
    const victim of sample.filter(({ lastUse }) => lastUse <= newest).sort((a, b) =>
      a.lastUse - b.lastUse
    )
  ) {
    victims.push(victim);
    if ((bytes -= victim.table.bytesAt(victim.slot)) <= 0) break;
  }
  return victims;
}

/** The most bytes per partition that the holders can keep, if those with less keep what they have. */
export function fairBytesPerPartition(
  holders: readonly { readonly bytes: number; readonly partitions: readonly number[] }[],
  totalBytes: number,
): number {
  let count = holders.reduce((sum, { partitions }) => sum + partitions.length, 0);
  const ascending = holders.toSorted((a, b) =>
    a.bytes / a.partitions.length - b.bytes / b.partitions.length
  );
  for (const { bytes, partitions: { length } } of ascending) {
    if (bytes / length > totalBytes / count) return totalBytes / count;
    totalBytes -= bytes;
    count -= length;
  }
  return Infinity;
}
