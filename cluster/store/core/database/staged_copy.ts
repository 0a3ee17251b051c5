import type { StoredRow } from "../../../coordination/core/persistence/partition_storage.ts";
import type { Replica } from "../replica/replica.ts";
import { chunksOf } from "../replica/snapshot.ts";
import { Batch } from "./batch.ts";
import type { Header } from "./header.ts";
import type { PersistencePolicy } from "./policy.ts";

/** A full copy of a partition, in pages: its committed entries, then its log up to `endIndex`. Nothing may commit meanwhile. */
export class StagedCopy {
  readonly policy: PersistencePolicy;
  /** The header to switch to with the last page. */
  header: Header;
  readonly #replica: Replica;
  readonly #endIndex: number;
  #chunks: ReturnType<typeof chunksOf> | undefined;
  #index: number;
  #maxBytes = 0;

  constructor(replica: Replica, policy: PersistencePolicy, header: Header, endIndex: number) {
    this.policy = policy;
    this.header = header;
    this.#replica = replica;
    this.#endIndex = endIndex;
    this.#index = replica.log.commitIndex;
    this.#chunks = chunksOf(replica, () => this.#maxBytes, (prefix) => policy.keeps(prefix));
  }

  get isComplete(): boolean {
    return this.#chunks === undefined && this.#index >= this.#endIndex;
  }

  nextPage(maxBytes: number): { rows: StoredRow[]; bytes: number } {
    const batch = new Batch(this.#replica, this.policy);
    this.#maxBytes = maxBytes;
    if (this.#chunks !== undefined) {
      const chunk = this.#chunks.next().value!;
      batch.addChunk(chunk);
      if (chunk.isLast) this.#chunks = undefined;
    }
    while (this.#chunks === undefined && this.#index < this.#endIndex) {
      batch.addChange(this.#replica.log.at(++this.#index)!);
      if (batch.bytes >= maxBytes) break;
    }
    const { header, rows } = batch.finish(this.header, this.#index);
    this.header = header;
    return { rows, bytes: batch.bytes };
  }
}
