/**
 * Sorted tokens in three typed arrays, indexed by their top bits. Each token uses 8 bytes, plus 2
 * for its owner (4 beyond 65,536 nodes) and at most 2 in the index.
 */
export class RingTable {
  /** High words of the tokens, ascending. */
  readonly high: Uint32Array;
  /** Low words. */
  readonly low: Uint32Array;
  /** The node slot of each token. */
  readonly owner: Uint16Array | Uint32Array;
  /** First token whose top bits are at least b, for each b, and the number of tokens at the end. */
  readonly buckets: Uint32Array;
  /** 32 − (bits of the index). */
  readonly shift: number;

  constructor(
    high: Uint32Array,
    low: Uint32Array,
    owner: Uint16Array | Uint32Array,
    buckets: Uint32Array,
  ) {
    this.high = high;
    this.low = low;
    this.owner = owner;
    this.buckets = buckets;
    this.shift = 32 - indexBits(high.length);
  }

  /** Number of tokens. */
  get size(): number {
    return this.high.length;
  }

  /** Memory used, in bytes. */
  get bytes(): number {
    return this.high.byteLength + this.low.byteLength + this.owner.byteLength +
      this.buckets.byteLength;
  }

  /** Index of the first token at or above `high:low`; the number of tokens if there is none. */
  find(high: number, low: number): number {
    const tokens = this.high;
    const bucket = high >>> this.shift;
    let at = this.buckets[bucket]!;
    let end = this.buckets[bucket + 1]!;
    // A bucket normally has two to four tokens. Only a skewed hash needs the binary search.
    while (end - at > 8) {
      const middle = (at + end) >>> 1;
      const token = tokens[middle]!;
      if (token < high || (token === high && this.low[middle]! < low)) at = middle + 1;
      else end = middle;
    }
    while (at < end) {
      const token = tokens[at]!;
      if (token > high || (token === high && this.low[at]! >= low)) break;
      at++;
    }
    return at;
  }
}

/** Orders node slots by name, for tokens that are equal. */
export type SlotOrder = (a: number, b: number) => number;

function indexBits(size: number): number {
  return Math.max(1, Math.min(24, Math.floor(Math.log2(Math.max(2, size))) - 1));
}

function ownerColumn(size: number, slots: number): Uint16Array | Uint32Array {
  return slots <= 0x1_0000 ? new Uint16Array(size) : new Uint32Array(size);
}

/**
 * Bucket-sorts tokens by their top bits, which also builds the index, then insertion-sorts each
 * bucket. This is linear for uniform hashes; oversized buckets use a comparison sort.
 *
 * @param high High words in any order; not kept.
 * @param low Low words.
 * @param counts The number of consecutive tokens that belong to each slot.
 * @param order Orders slots whose tokens are equal.
 */
export function sortTokens(
  high: Uint32Array,
  low: Uint32Array,
  counts: readonly number[],
  order: SlotOrder,
): RingTable {
  const size = high.length;
  const shift = 32 - indexBits(size);
  const buckets = index(high);
  const ends = buckets.slice(0, -1);
  const sortedHigh = new Uint32Array(size);
  const sortedLow = new Uint32Array(size);
  const owner = ownerColumn(size, counts.length);
  for (let slot = 0, i = 0; slot < counts.length; slot++) {
    for (const end = i + counts[slot]!; i < end; i++) {
      const word = high[i]!;
      const at = ends[word >>> shift]!++;
      sortedHigh[at] = word;
      sortedLow[at] = low[i]!;
      owner[at] = slot;
    }
  }
  for (let b = 0; b + 1 < buckets.length; b++) {
    const start = buckets[b]!;
    const end = buckets[b + 1]!;
    if (end - start > 48) sortByComparison(sortedHigh, sortedLow, owner, { start, end, order });
    else sortByInsertion(sortedHigh, sortedLow, owner, { start, end, order });
  }
  return new RingTable(sortedHigh, sortedLow, owner, buckets);
}

interface Range {
  readonly start: number;
  readonly end: number;
  readonly order: SlotOrder;
}

function sortByInsertion(
  high: Uint32Array,
  low: Uint32Array,
  owner: Uint16Array | Uint32Array,
  { start, end, order }: Range,
): void {
  for (let i = start + 1; i < end; i++) {
    const h = high[i]!;
    if (high[i - 1]! < h) continue;
    const l = low[i]!;
    const o = owner[i]!;
    let j = i;
    while (j > start) {
      const before = high[j - 1]!;
      if (before < h) break;
      if (before === h && (low[j - 1]! < l || (low[j - 1] === l && order(owner[j - 1]!, o) <= 0))) {
        break;
      }
      high[j] = before;
      low[j] = low[j - 1]!;
      owner[j] = owner[j - 1]!;
      j--;
    }
    high[j] = h;
    low[j] = l;
    owner[j] = o;
  }
}

function sortByComparison(
  high: Uint32Array,
  low: Uint32Array,
  owner: Uint16Array | Uint32Array,
  { start, end, order }: Range,
): void {
  const ranks = Uint32Array.from({ length: end - start }, (_, i) => start + i).sort((a, b) =>
    high[a]! - high[b]! || low[a]! - low[b]! || order(owner[a]!, owner[b]!)
  );
  high.set(ranks.map((i) => high[i]!), start);
  low.set(ranks.map((i) => low[i]!), start);
  owner.set(ranks.map((i) => owner[i]!), start);
}

/**
 * Merges two tables with the same slot numbering. Runs between new tokens are copied as blocks,
 * which is ten times faster than a per-token merge when adding one 512-token node to 1,000.
 */
export function mergeTokens(
  table: RingTable,
  added: RingTable,
  { slots, order }: { readonly slots: number; readonly order: SlotOrder },
): RingTable {
  const size = table.size + added.size;
  const high = new Uint32Array(size);
  const low = new Uint32Array(size);
  const owner = ownerColumn(size, slots);
  let from = 0;
  for (let j = 0; j < added.size; j++) {
    const h = added.high[j]!;
    const l = added.low[j]!;
    const o = added.owner[j]!;
    let to = table.find(h, l);
    while (
      to < table.size && table.high[to] === h && table.low[to] === l &&
      order(table.owner[to]!, o) < 0
    ) to++;
    high.set(table.high.subarray(from, to), from + j);
    low.set(table.low.subarray(from, to), from + j);
    owner.set(table.owner.subarray(from, to), from + j);
    high[to + j] = h;
    low[to + j] = l;
    owner[to + j] = o;
    from = to;
  }
  high.set(table.high.subarray(from), from + added.size);
  low.set(table.low.subarray(from), from + added.size);
  owner.set(table.owner.subarray(from), from + added.size);
  return new RingTable(high, low, owner, moveIndex(table, added.high, { high, step: 1 }));
}

/** Removes the tokens of slots marked 1 in `dropped`. `kept` is the number that remain. */
export function filterTokens(table: RingTable, dropped: Uint8Array, kept: number): RingTable {
  const high = new Uint32Array(kept);
  const low = new Uint32Array(kept);
  const owner = ownerColumn(kept, dropped.length);
  const gone = new Uint32Array(table.size - kept);
  let from = 0;
  let to = 0;
  for (let i = 0, j = 0; i <= table.size; i++) {
    if (i < table.size && dropped[table.owner[i]!] !== 1) continue;
    if (i - from > 8) {
      high.set(table.high.subarray(from, i), to);
      low.set(table.low.subarray(from, i), to);
      owner.set(table.owner.subarray(from, i), to);
      to += i - from;
    } else {
      for (; from < i; from++, to++) {
        high[to] = table.high[from]!;
        low[to] = table.low[from]!;
        owner[to] = table.owner[from]!;
      }
    }
    if (i < table.size) gone[j++] = table.high[i]!;
    from = i + 1;
  }
  return new RingTable(high, low, owner, moveIndex(table, gone, { high, step: -1 }));
}

/**
 * Updates the index after the sorted tokens `changed` were added or removed. Each bucket shifts by
 * the number of changes before it.
 */
function moveIndex(
  table: RingTable,
  changed: Uint32Array,
  { high, step }: { readonly high: Uint32Array; readonly step: 1 | -1 },
): Uint32Array {
  if (indexBits(high.length) !== indexBits(table.size)) return index(high);
  const buckets = new Uint32Array(table.buckets.length);
  let from = 0;
  for (let j = 0; j <= changed.length; j++) {
    const to = j === changed.length ? buckets.length : (changed[j]! >>> table.shift) + 1;
    for (let b = from; b < to; b++) buckets[b] = table.buckets[b]! + step * j;
    from = to;
  }
  return buckets;
}

/** For each bucket, and one past the last, the number of tokens in earlier buckets. They may be in any order. */
function index(high: Uint32Array): Uint32Array {
  const bits = indexBits(high.length);
  const shift = 32 - bits;
  const buckets = new Uint32Array(2 ** bits + 1);
  for (let i = 0; i < high.length; i++) buckets[(high[i]! >>> shift) + 1]!++;
  for (let b = 0, sum = 0; b < buckets.length; b++) buckets[b] = sum += buckets[b]!;
  return buckets;
}
