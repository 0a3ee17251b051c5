import type {
  FencedCopy,
  Head,
  PartitionWrite,
  StoredRow,
} from "../../../coordination/core/persistence/partition_storage.ts";
import type { Replica } from "../replica/replica.ts";
import { copyId } from "./database_replica.ts";
import { decodeClient, encodeHeader, type Header, MAX_POSITION_LAG, NO_HEADER } from "./header.ts";
import type { PersistencePolicy } from "./policy.ts";

/** Positions are also derived from the time since 2020, in case the database has gone back in time. */
const CLOCK_START_MS = 1_577_836_800_000;
const POSITIONS_PER_MS = 1_024;

/** Fills an empty replica from the rows of a partition whose head its new leader has fenced. */
export class Load {
  /** The rows to read. */
  source: FencedCopy;
  readonly #replica: Replica;
  #header: Header;

  /** Without a copy of this origin, the partition has never committed a change, and starts empty. */
  constructor(replica: Replica, head: Head, header: Header, origin: number) {
    const { partition, epoch, revision } = head;
    this.#replica = replica;
    this.#header = header.origin === origin
      ? header
      : { ...NO_HEADER, origin, copy: copyId(head), hasGarbage: header !== NO_HEADER };
    this.source = { partition, epoch, revision, copy: this.#header.copy };
  }

  /** Adds a page. Returns a write that deletes the rows that it skipped, if there are any. */
  add(
    page: readonly StoredRow[],
    policy: PersistencePolicy,
    expiryMs: number,
  ): PartitionWrite | undefined {
    const { entries, deduplication } = this.#replica;
    const rows: StoredRow[] = [];
    for (const row of page) {
      const { isRequest, key, text, position, expiresAtMs } = row;
      const isLive = typeof text === "string" &&
        expiresAtMs > (isRequest ? this.#header.timeMs : expiryMs);
      const record = isLive && isRequest ? decodeClient(text) : undefined;
      if (record !== undefined) deduplication.restore(key, record);
      else if (isLive && !isRequest && policy.keeps(key)) {
        entries.apply(key, text, position, expiresAtMs);
      } else rows.push({ ...row, text: null });
    }
    return rows.length === 0 ? undefined : this.#write(rows);
  }

  /** The last write. It moves the mark beyond all positions that earlier leaders issued without the database. */
  seal(policy: PersistencePolicy, wallMs: number): PartitionWrite {
    const byClock = Math.floor(wallMs - CLOCK_START_MS) * POSITIONS_PER_MS;
    const fitsPolicy = this.#replica.entries.tables.keys().every((prefix) => policy.keeps(prefix));
    this.#header = {
      ...this.#header,
      position: Math.max(this.#header.position + MAX_POSITION_LAG, Math.min(byClock, 2 ** 52)),
      epoch: this.source.epoch,
      policy: fitsPolicy ? policy.version : 0,
    };
    return this.#write([]);
  }

  written(revision: number): void {
    this.source = { ...this.source, revision };
  }

  /** Makes the replica complete, once the last write has been applied. */
  complete(): void {
    const replica = this.#replica;
    const { position, timeMs, clients } = this.#header;
    for (const [name, record] of clients) replica.deduplication.restore(name, record);
    replica.log.reset(this.#header);
    replica.timeMs = timeMs;
    replica.persistedIndex = position;
    replica.apply(["whole"]);
  }

  #write(rows: readonly StoredRow[]): PartitionWrite {
    return { ...this.source, header: encodeHeader(this.#header), rows };
  }
}
