/**
 * What the data plane needs from a database that persists partitions. Each partition has a head,
 * and its rows belong to a copy, so that a new copy can be staged beside the current one.
 *
 * @module
 */

/** The right to change a partition. Fences are ordered by epoch, and then by revision. */
export interface Fence {
  readonly partition: number;
  readonly epoch: number;
  /** Changes with every write. Unlike a log position, it does not recur after a restore. */
  readonly revision: number;
}

/** The head of a partition. */
export interface Head extends Fence {
  /** Opaque to the storage; `null` before the first write. */
  readonly header: string | null;
}

/** An entry, or a deduplication record. The two have separate key spaces. */
export interface StoredRow {
  readonly isRequest: boolean;
  readonly key: string;
  /** In a write, `null` deletes, and `undefined` changes only the expiry time. */
  readonly text: string | null | undefined;
  readonly position: number;
  /** Wall time for an entry, the log's logical time for a request, or `Infinity`. */
  readonly expiresAtMs: number;
}

/** A copy of a partition, for as long as the head has this fence. */
export interface FencedCopy extends Fence {
  /** Letters, digits and dots. */
  readonly copy: string;
}

/** An atomic change of a head and of one copy's rows, each key at most once. */
export interface PartitionWrite extends FencedCopy {
  readonly header: string;
  readonly rows: readonly StoredRow[];
}

/** Some rows of a copy. */
export interface StoredPage {
  readonly rows: readonly StoredRow[];
  /** `undefined` after the last page. */
  readonly cursor: string | undefined;
}

/**
 * One member's client. Each call is one transaction, and they run one at a time. After a rejection,
 * with a `KeyValueError`, the transaction may have committed or may still commit. `lineage`
 * identifies the cluster.
 */
export interface PartitionStorage {
  /** Grows with each new connection, which may lead to a server with older data. */
  readonly connections: number;
  /** The size at which a transaction takes no further partition. */
  readonly transactionBytes: number;
  /** Creates the table, and checks its format and this member's permissions. */
  open(): Promise<void>;
  /** Whether there are heads of another cluster with the same name. */
  hasOtherLineage?(lineage: string): Promise<boolean>;
  /**
   * Raises each head to its fence, unless it has a higher one, and returns the heads.
   */
  fence(lineage: string, fences: readonly Fence[]): Promise<readonly Head[]>;
  /** The fences of those heads that exist. */
  verify(lineage: string, partitions: readonly number[]): Promise<readonly Fence[]>;
  /** Applies the writes whose fence is the head's, and gives those heads `revision`. Returns their partitions. */
  write(
    lineage: string,
    writes: readonly PartitionWrite[],
    revision: number,
  ): Promise<readonly number[]>;
  /** Reads a page of bounded size. The first cursor is empty. `undefined`: the fence is not the head's. */
  read(lineage: string, from: FencedCopy, cursor: string): Promise<StoredPage | undefined>;
  /**
   * Deletes a bounded number of rows of other copies, and of requests that expired by `timeMs`.
   * Returns whether more may remain.
   */
  purge(lineage: string, keep: FencedCopy, timeMs: number): Promise<boolean>;
}
