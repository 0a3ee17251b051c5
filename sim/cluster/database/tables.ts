import type {
  Fence,
  FencedCopy,
  Head,
  PartitionWrite,
  StoredPage,
  StoredRow,
} from "../../../cluster/coordination/core/persistence/partition_storage.ts";
import { decodeHeader, type Header } from "../../../cluster/store/core/database/header.ts";

/** Small, so that loads and purges take several statements. */
const PAGE_ROWS = 6;

interface Partition {
  readonly head: Head;
  /** Keyed by copy number, kind and key. */
  readonly rows: ReadonlyMap<string, StoredRow>;
}

/** The contents of a database at one moment. */
export type Contents = ReadonlyMap<number, Partition>;

/**
 * The transactions of `PartitionStorage` for one cluster. The SQL is tested against this model, with
 * heads that have moved and with others, since no call can tell them apart.
 */
export class Tables {
  /** Replaced by each change, so that an earlier value serves as a backup. */
  contents: Contents = new Map();

  headerOf(partition: number): Header {
    return decodeHeader(this.contents.get(partition)?.head.header ?? null)!;
  }

  fence(fences: readonly Fence[]): Head[] {
    return fences.map((fence) => {
      const { head, rows = new Map() } = this.contents.get(fence.partition) ?? {};
      if (head && (head.epoch - fence.epoch || head.revision - fence.revision) >= 0) return head;
      return this.#set({ ...fence, header: head?.header ?? null }, rows);
    });
  }

  verify(partitions: readonly number[]): Fence[] {
    return partitions.flatMap((partition) => this.contents.get(partition)?.head ?? [])
      .map(({ header: _, ...fence }) => fence);
  }

  write(writes: readonly PartitionWrite[], revision: number): number[] {
    return writes.filter((write) => this.#holds(write)).map((write) => {
      const { partition, epoch, header, copy } = write;
      const rows = new Map(this.contents.get(partition)!.rows);
      for (const row of write.rows) {
        const id = `${copy}/${row.isRequest ? "r" : "e"}${row.key}`;
        const { text = null, position = 0 } = row.text === undefined ? rows.get(id) ?? {} : row;
        if (row.text === null) rows.delete(id);
        else rows.set(id, { ...row, text, position });
      }
      return this.#set({ partition, epoch, revision, header }, rows).partition;
    });
  }

  read(from: FencedCopy, cursor: string): StoredPage | undefined {
    if (!this.#holds(from)) return undefined;
    const { rows } = this.contents.get(from.partition)!;
    const ids = [...rows.keys()].filter((id) => id.startsWith(`${from.copy}/`) && id > cursor)
      .sort();
    return { rows: ids.slice(0, PAGE_ROWS).map((id) => rows.get(id)!), cursor: ids[PAGE_ROWS - 1] };
  }

  purge(keep: FencedCopy, timeMs: number): boolean {
    if (!this.#holds(keep)) return false;
    const { head, rows } = this.contents.get(keep.partition)!;
    const ids = [...rows].flatMap(([id, { isRequest, expiresAtMs }]) =>
      !id.startsWith(`${keep.copy}/`) || (isRequest && expiresAtMs <= timeMs) ? id : []
    ).slice(0, PAGE_ROWS);
    this.#set(head, new Map([...rows].filter(([id]) => !ids.includes(id))));
    return ids.length === PAGE_ROWS;
  }

  #holds({ partition, epoch, revision }: Fence): boolean {
    const { head } = this.contents.get(partition) ?? {};
    return head?.epoch === epoch && head.revision === revision;
  }

  #set(head: Head, rows: Partition["rows"]): Head {
    this.contents = new Map(this.contents).set(head.partition, { head, rows });
    return head;
  }
}
