import type { DigestEntry } from "../messages.ts";
import type { NodeRecord } from "../state/record.ts";
import type { NodeTable } from "../state/table.ts";
import type { Turn } from "../turn.ts";
import { varintLength } from "../wire/lengths.ts";

/** A page of a digest. */
export interface Page {
  readonly entries: readonly DigestEntry[];
  readonly bytes: number;
}

/** Dependencies of {@link DigestPager}. */
export interface DigestPagerOptions {
  readonly turn: Turn;
  readonly table: NodeTable;
  readonly self: NodeRecord;
}

/** Removed nodes tolerated in the ring, in addition to one per known node. */
const MAX_REMOVED = 1024;

/**
 * Chooses the nodes to list when the digest exceeds a packet: the local node, nodes for which peers
 * have newer versions, recently changed nodes (latest first), and the rest round-robin. The second
 * and third groups share half a page, so no node starves.
 */
export class DigestPager {
  readonly #parts: DigestPagerOptions;
  /** Peer ids in random order. */
  #ring: string[] = [];
  readonly #inRing = new Set<string>();
  #at = 0;

  constructor(options: DigestPagerOptions) {
    this.#parts = options;
  }

  /** Inserts a node at a random position in the ring. */
  add(id: string): void {
    if (this.#inRing.has(id)) return;
    this.#inRing.add(id);
    // Paging prunes the ring, but never runs if the full digest fits in a packet.
    if (this.#ring.length > 2 * this.#parts.table.size + MAX_REMOVED) this.#prune();
    const at = this.#parts.turn.below(this.#ring.length + 1);
    this.#ring.splice(at, 0, id);
    if (at < this.#at) this.#at++;
  }

  /** Bytes of a digest of all nodes. */
  get bytes(): number {
    return this.bytesUpTo(Infinity);
  }

  /** Returns the size of a full digest, stopping once it exceeds `max`. */
  bytesUpTo(max: number): number {
    const { table } = this.#parts;
    let bytes = 0;
    for (const record of table.records) {
      if (!table.isListed(record)) continue;
      bytes += lengthOf(record);
      if (bytes > max) break;
    }
    return bytes;
  }

  /** Number of nodes in a full digest. */
  get known(): number {
    return this.#parts.table.listed;
  }

  /** A digest of all nodes. */
  whole(): readonly DigestEntry[] {
    const { table } = this.#parts;
    const entries: DigestEntry[] = [];
    for (const record of table.records) if (table.isListed(record)) entries.push(entryOf(record));
    return entries;
  }

  /**
   * Builds a page of at most `budget` bytes. `wanted` lists nodes for which the peer has newer
   * versions.
   */
  page(budget: number, wanted: readonly string[] = []): Page {
    const bytes = this.bytesUpTo(budget);
    if (bytes <= budget) return { entries: this.whole(), bytes };
    const { table, self } = this.#parts;
    const draft = new PageDraft(budget);
    draft.offer(self);
    const half = draft.bytes + Math.floor((budget - draft.bytes) / 2);
    for (const id of wanted) {
      const record = table.get(id);
      if (record !== undefined && table.isListed(record)) draft.offer(record, half);
    }
    const since = this.#recentRound();
    const recent: NodeRecord[] = [];
    // At a thousand nodes, this scan dominates the cost of a packet.
    for (const record of table.records) {
      if (!table.isListed(record)) continue;
      if (table.isBehind(record)) draft.offer(record, half);
      if (record !== self && record.changedRound >= since) recent.push(record);
    }
    for (const record of recent.sort((a, b) => b.changedOrder - a.changedOrder)) {
      if (!draft.offer(record, half)) break;
    }
    this.#fill(draft);
    return { entries: draft.entries, bytes: draft.bytes };
  }

  /** The earliest round whose changes have probably not reached most nodes. */
  #recentRound(): number {
    return this.#parts.turn.round - (4 + 3 * Math.ceil(Math.log2(Math.max(2, this.known))));
  }

  #fill(draft: PageDraft): void {
    const { table } = this.#parts;
    this.#prune();
    for (let tried = 0; tried < this.#ring.length; tried++) {
      if (this.#at >= this.#ring.length) this.#at = 0;
      const record = table.get(this.#ring[this.#at]!);
      if (record !== undefined && table.isListed(record) && !draft.offer(record)) return;
      this.#at++;
    }
  }

  // Drops removed nodes in batches, to amortize the scan.
  #prune(): void {
    const { table } = this.#parts;
    if (this.#ring.length <= 2 * table.size) return;
    let at = 0;
    this.#ring = this.#ring.filter((id, i) => {
      const known = table.get(id) !== undefined;
      if (known && i < this.#at) at++;
      if (!known) this.#inRing.delete(id);
      return known;
    });
    this.#at = at;
  }
}

class PageDraft {
  readonly entries: DigestEntry[] = [];
  bytes = 0;
  readonly #budget: number;
  readonly #ids = new Set<string>();

  constructor(budget: number) {
    this.#budget = budget;
  }

  /** Adds a record if absent. Returns `false` if it does not fit. */
  offer(record: NodeRecord, limit = this.#budget): boolean {
    if (this.#ids.has(record.id)) return true;
    const bytes = lengthOf(record);
    if (this.bytes + bytes > limit) return false;
    this.#ids.add(record.id);
    this.entries.push(entryOf(record));
    this.bytes += bytes;
    return true;
  }
}

/** Bytes of the digest entry of a record. */
export function lengthOf(record: NodeRecord): number {
  return record.idAndGenerationBytes + varintLength(record.heartbeat) +
    varintLength(record.version) + 1;
}

/** The digest entry of a record. */
export function entryOf(record: NodeRecord): DigestEntry {
  const { id, generation, heartbeat, version, left, down } = record;
  return { id, generation, heartbeat, version, left, down, want: false };
}
