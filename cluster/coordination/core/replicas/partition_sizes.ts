/**
 * The controller's knowledge of the partitions' sizes and the members' memory budgets.
 *
 * @module
 */
import { memberNamed, type MemberRecord, type State } from "../state.ts";
import { replicationFactor } from "./planning.ts";

/** A report covers this many of the stores and queues that have a `maxBytes`: the fullest ones. */
export const MAX_QUOTAS = 4;

/** A member's budget, and the sizes of the partitions that it leads. Evictable data does not count. */
export interface MemoryReport {
  readonly budgetBytes: number;
  readonly quotas: readonly (readonly [name: string, maxBytes: number])[];
  /** Each partition with its size, followed by its part of each quota. */
  readonly sizes: readonly (readonly [partition: number, bytes: number, ...quotaBytes: number[]])[];
}

/** The use of one of a member's memory limits. */
export interface Demand {
  /** The share of the limit that each partition would take. An unknown size counts as 0. */
  readonly shares: Float64Array;
  /** The share that is in use over all members. */
  readonly meanShare: number;
}

interface Size {
  readonly bytes: number;
  readonly quotaShares: readonly (readonly [name: string, share: number])[];
}

/** Keeps the latest reports of one controller term. */
export class PartitionSizes {
  readonly #budgetBytes = new Map<string, number>();
  readonly #sizes = new Map<number, Size>();

  record(state: State, { id, name }: MemberRecord, report: MemoryReport): void {
    this.#budgetBytes.set(name, report.budgetBytes);
    if (this.#budgetBytes.size > state.members.length) {
      for (const known of this.#budgetBytes.keys()) {
        if (memberNamed(state, known) === undefined) this.#budgetBytes.delete(known);
      }
    }
    for (const [partition, bytes, ...quotaBytes] of report.sizes) {
      if (state.partitions[partition]?.leader?.member !== id) continue;
      this.#sizes.set(partition, {
        bytes,
        quotaShares: report.quotas.map(([name, max], i) => [name, (quotaBytes[i] ?? 0) / max]),
      });
    }
  }

  /** Whether the size of every partition with data is known. */
  isComplete({ partitions }: State): boolean {
    return partitions.every(({ storeGeneration, loading }, partition) =>
      storeGeneration === undefined || (!loading && this.#sizes.has(partition))
    );
  }

  /** The demands on a member's budget and on the quotas, or `undefined` before its first report. */
  demandsOn(state: State, name: string): readonly Demand[] | undefined {
    const budgetBytes = this.#budgetBytes.get(name);
    if (budgetBytes === undefined) return undefined;
    const shares = new Float64Array(state.partitions.length);
    const quotas = new Map<string, Float64Array>();
    let dataBytes = 0;
    for (const [partition, { bytes, quotaShares }] of this.#sizes) {
      shares[partition] = bytes / budgetBytes;
      dataBytes += bytes;
      for (const [quota, share] of quotaShares) {
        if (!quotas.has(quota)) quotas.set(quota, new Float64Array(shares.length));
        quotas.get(quota)![partition] = share;
      }
    }
    const totalBytes = state.members.filter(({ weight }) => weight > 0)
      .reduce((sum, { name }) => sum + (this.#budgetBytes.get(name) ?? budgetBytes), 0);
    return [
      { shares, meanShare: dataBytes * replicationFactor(state) / totalBytes },
      // A quota is the same on all members, so one with fewer replicas always has more of it left.
      ...quotas.values().map((shares) => ({ shares, meanShare: 0 })),
    ];
  }
}
