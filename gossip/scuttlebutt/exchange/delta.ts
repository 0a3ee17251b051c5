import type { Block } from "../messages.ts";
import type { Entry } from "../state/model.ts";
import type { NodeRecord, StoredEntry } from "../state/record.ts";
import type { Turn } from "../turn.ts";
import { varintLength } from "../wire/lengths.ts";

/** Minimum share of each node in the first pass, while space remains. */
const MIN_SHARE_BYTES = 256;
/** Minimum block size: two one-byte names, flags and four numbers. */
const MIN_BLOCK_BYTES = 9;
/** Backlog, in packets, above which a stream is used. */
const MAX_BACKLOG_PACKETS = 8;

/** The part of one node's state that the requester is missing. */
export interface MissingRange {
  readonly record: NodeRecord;
  /** The requester's version. */
  readonly from: number;
  /**
   * Whether the node is unknown to the requester, which then needs its address even without
   * entries.
   */
  readonly unknown: boolean;
}

/** Options of {@link packDelta}. */
export interface PackOptions {
  readonly turn: Turn;
  readonly self: NodeRecord;
  /** Bytes for all blocks. */
  readonly budget: number;
  /** The packet size limit, which is the unit of the backlog threshold. */
  readonly maxPacketBytes: number;
}

/** Blocks and their exact length. */
export interface Delta {
  readonly blocks: readonly Block[];
  readonly bytes: number;
  /** Approximate bytes that did not fit, counted up to eight packets per node. */
  readonly leftBytes: number;
}

/**
 * Fills `budget` bytes with entries that the requester is missing.
 *
 * The first pass gives a share to the local node, then alternately to the node with the smallest
 * backlog and a random one, so no node starves. The second pass gives the remaining space to the
 * same nodes in the same order. A node's versions always ascend, and only a suffix is omitted.
 */
export function packDelta(missingRanges: readonly MissingRange[], options: PackOptions): Delta {
  const { budget, maxPacketBytes } = options;
  const enough = budget + MAX_BACKLOG_PACKETS * maxPacketBytes + 1;
  const drafts = missingRanges.map((range) => new Draft(range, enough));
  let total = 0;
  for (const draft of drafts) total += draft.backlog;
  const ordered = total <= budget ? drafts : fairOrder(drafts, options);
  let left = budget;
  let nodes = ordered.length;
  const taken: Draft[] = [];
  for (const draft of ordered) {
    const share = Math.max(MIN_SHARE_BYTES, Math.floor(left / nodes--));
    left -= draft.fill(Math.min(share, left), left);
    draft.checkSize(budget);
    if (draft.oversize && draft.bytes === 0) left -= draft.announce(left);
    if (draft.bytes > 0) taken.push(draft);
    if (left < MIN_BLOCK_BYTES) break;
  }
  for (const draft of taken) left -= draft.fill(draft.bytes + left, draft.bytes + left);
  const bytes = budget - left;
  const leftBytes = drafts.reduce((sum, draft) => sum + draft.leftBytes(enough), 0);
  const last = taken.at(-1);
  if (last !== undefined && leftBytes > MAX_BACKLOG_PACKETS * maxPacketBytes) last.oversize = true;
  return { blocks: taken.map((draft) => draft.block()), bytes, leftBytes };
}

/** Options of {@link streamDeltas}. */
export interface StreamDeltaOptions {
  readonly self: NodeRecord;
  /** Bytes of one delta, unless a single entry is larger. */
  readonly chunkBytes: number;
  /** Byte limit of all deltas together. */
  readonly totalBytes: number;
}

/**
 * Splits the missing entries into deltas of about `chunkBytes`, local node first. Sets `more` on
 * reaching `totalBytes`.
 */
export function streamDeltas(
  missingRanges: readonly MissingRange[],
  options: StreamDeltaOptions,
): readonly (readonly Block[])[] {
  const { self, chunkBytes, totalBytes } = options;
  const ordered = [...missingRanges].sort((a, b) =>
    Number(b.record === self) - Number(a.record === self)
  );
  const chunks: Block[][] = [];
  let chunk: Draft[] = [];
  let chunkLeft = chunkBytes;
  let left = totalBytes;
  const flush = (): void => {
    if (chunk.length > 0) chunks.push(chunk.map((draft) => draft.block()));
    chunk = [];
    chunkLeft = chunkBytes;
  };
  for (const range of ordered) {
    let { from, unknown } = range;
    while (unknown || range.record.next(from) !== undefined) {
      const draft = new Draft({ ...range, from, unknown }, 0);
      let used = draft.fill(chunkLeft, chunkLeft);
      if (used === 0 && chunk.length > 0) {
        flush();
        used = draft.fill(chunkLeft, chunkLeft);
      }
      // An oversized entry gets a chunk to itself.
      if (used === 0) used = draft.takeOne();
      if (used === 0) break;
      chunk.push(draft);
      chunkLeft -= used;
      left -= used;
      from = draft.version;
      unknown = false;
      if (left <= 0) {
        draft.oversize = true;
        flush();
        return chunks;
      }
    }
  }
  flush();
  return chunks;
}

/** A block under construction. */
class Draft {
  readonly range: MissingRange;
  readonly backlog: number;
  /** The encoded size; 0 if the block is omitted. */
  bytes = 0;
  /** The last version taken. */
  version: number;
  oversize = false;
  readonly #entries: Entry[] = [];
  #bodyBytes = 0;

  constructor(range: MissingRange, enough: number) {
    this.range = range;
    this.version = range.from;
    const entries = range.record.backlogBytes(range.from, enough);
    this.backlog = entries === 0 && !range.unknown ? 0 : entries + range.record.identityBytes + 16;
  }

  /**
   * Adds entries until the block has `share` bytes; the first entry may take it up to `max`.
   * Returns the bytes added.
   */
  fill(share: number, max: number): number {
    const before = this.bytes;
    const { record, unknown } = this.range;
    if (this.bytes === 0 && unknown && this.#length(0) <= max) this.bytes = this.#length(0);
    for (let next = record.next(this.version); next !== undefined;) {
      const bytes = this.#withEntry(next);
      if (bytes > (this.#entries.length === 0 ? max : share)) break;
      this.#take(next, bytes);
      next = record.next(this.version);
    }
    return this.bytes - before;
  }

  /** Adds the next entry regardless of size. Returns the bytes added. */
  takeOne(): number {
    const next = this.range.record.next(this.version);
    if (next === undefined) return 0;
    const before = this.bytes;
    this.#take(next, this.#withEntry(next));
    return this.bytes - before;
  }

  /** Notes whether the next entry is too large for any message of `budget` bytes. */
  checkSize(budget: number): void {
    const next = this.range.record.next(this.version);
    if (next === undefined) return;
    const alone = this.#header(1, this.version) +
      varintLength(next.entry.version - this.version) + next.bytes;
    if (alone > budget) this.oversize = true;
  }

  /** Reserves an empty block to carry the `more` flag. Returns the bytes added. */
  announce(max: number): number {
    const bytes = this.#length(0);
    if (bytes > max) return 0;
    this.bytes = bytes;
    return bytes;
  }

  /** Estimates the bytes omitted from the block. */
  leftBytes(enough: number): number {
    if (this.bytes === 0) return this.backlog;
    return this.range.record.backlogBytes(this.version, enough);
  }

  block(): Block {
    const { record, from } = this.range;
    const { id, generation, addr, heartbeat, left, down } = record;
    const entries = this.#entries;
    return { id, generation, addr, heartbeat, left, down, more: this.oversize, from, entries };
  }

  #withEntry({ entry, bytes }: StoredEntry): number {
    return this.#length(1) + varintLength(entry.version - this.version) + bytes;
  }

  #take({ entry }: StoredEntry, bytes: number): void {
    this.#bodyBytes += bytes - this.#length(1);
    this.#entries.push(entry);
    this.version = entry.version;
    this.bytes = bytes;
  }

  #length(added: number): number {
    return this.#header(this.#entries.length + added, this.range.from) + this.#bodyBytes;
  }

  #header(count: number, from: number): number {
    const { record } = this.range;
    return record.identityBytes + 1 + varintLength(record.heartbeat) + varintLength(from) +
      varintLength(count);
  }
}

function fairOrder(drafts: readonly Draft[], options: PackOptions): readonly Draft[] {
  const { self, turn, budget } = options;
  const rest = drafts.filter(({ backlog }) => backlog > 0).sort((a, b) =>
    Number(b.range.unknown) - Number(a.range.unknown) || a.backlog - b.backlog
  );
  const ordered: Draft[] = [];
  const local = rest.findIndex(({ range }) => range.record === self);
  if (local >= 0) ordered.push(...rest.splice(local, 1));
  const max = Math.ceil(budget / MIN_BLOCK_BYTES);
  for (let smallest = true; rest.length > 0 && ordered.length < max; smallest = !smallest) {
    ordered.push(...rest.splice(smallest ? 0 : turn.below(rest.length), 1));
  }
  return ordered;
}
