import { RosterPlacement } from "./_base.ts";
import { type KeySpace, ownerCount } from "./_key_space.ts";
import { OwnerLists } from "./_owner_lists.ts";
import { filterTokens, mergeTokens, RingTable, sortTokens } from "./_ring_table.ts";
import { compareNames } from "../../kit/pure/names.ts";
import { type Roster, spread } from "./_roster.ts";
import { makeTokens, tokenCount, tokenCounts } from "./_tokens.ts";
import type { Kernel } from "../hash/_kernel.ts";
import type { LookupKey } from "../key.ts";
import type { Node } from "../node.ts";
import type { Locator, LookupOptions, Placement } from "../placement.ts";

/** Nodes on a ring of tokens. */
export interface RingPlacement extends Placement {
  /** Number of tokens on the ring. */
  readonly tokens: number;
  /** Size of the token table in bytes, excluding cached owner lists. */
  readonly tableBytes: number;
  /** See {@link Placement.with}. Generates the tokens of that node only; see {@link RingPlacement.update} for small rings. */
  with(node: Node): RingPlacement;
  /** See {@link Placement.without}. Generates no tokens. */
  without(name: string): RingPlacement;
  /**
   * See {@link Placement.update}. Generates tokens only for new nodes. With `xxh64`, it rebuilds
   * the ring if the new tokens exceed an eighth of the others (such as adding one node to seven),
   * because that is faster.
   */
  update(nodes: Iterable<Node>): RingPlacement;
}

/** The settings of a ring. */
export interface RingSettings {
  readonly tokens: number;
  readonly cachedLists: number;
  readonly keys: KeySpace;
}

/** The nodes of a table. A node keeps its slot, so membership changes renumber no tokens. */
interface Slots {
  /** The node name of each slot. A free slot keeps its last name. */
  readonly names: readonly string[];
  /** Tokens of each slot; 0 for a free one. */
  readonly counts: readonly number[];
}

/** A ring placement. */
export class Ring extends RosterPlacement<RingPlacement> implements RingPlacement {
  readonly #table: RingTable;
  readonly #settings: RingSettings;
  readonly #roster: Roster;
  readonly #slots: Slots;

  constructor(settings: RingSettings, roster: Roster, { slots, table }: Layout) {
    super(settings.keys.family, roster);
    this.#table = table;
    this.#settings = settings;
    this.#roster = roster;
    this.#slots = slots;
    Object.freeze(this);
  }

  static build(settings: RingSettings, roster: Roster): Ring {
    return new Ring(settings, roster, buildLayout(settings, roster));
  }

  get tokens(): number {
    return this.#table.size;
  }

  get tableBytes(): number {
    return this.#table.bytes;
  }

  /** The sorted tokens of a ring and the names of the slots that own them: for `movement` only. */
  static reveal(ring: Ring): { readonly table: RingTable; readonly names: readonly string[] } {
    return { table: ring.#table, names: ring.#slots.names };
  }

  project<T>(value: (node: string) => T): Locator<T> {
    const { names, counts } = this.#slots;
    const values: T[] = new Array(names.length);
    for (let slot = 0; slot < names.length; slot++) {
      if (counts[slot] !== 0) values[slot] = value(names[slot]!);
    }
    return new RingLocator(this.#table, this.#settings, {
      values,
      names,
      roster: this.#roster,
    });
  }

  protected override derive(roster: Roster): RingPlacement {
    const { names, counts } = this.#slots;
    const { tokens, keys } = this.#settings;
    const kept = new Set<string>();
    const free: number[] = [];
    let removed = 0;
    for (let slot = 0; slot < names.length; slot++) {
      const spec = roster.specs.get(names[slot]!);
      const count = counts[slot]!;
      if (count !== 0 && spec !== undefined && tokenCount(tokens, spec.weight ?? 1) === count) {
        kept.add(spec.name);
      } else {
        free.push(slot);
        removed += count;
      }
    }
    const added = roster.names.filter((name) => !kept.has(name));
    const addedCounts = tokenCounts(roster, added, tokens);
    const addedTokens = addedCounts.reduce((sum, count) => sum + count, 0);
    const keptTokens = this.#table.size - removed;
    // Block merging is faster only while new tokens are sparse. Otherwise regenerate and sort all
    // tokens.
    if (keys.native && addedTokens * 8 > keptTokens) return Ring.build(this.#settings, roster);
    return new Ring(
      this.#settings,
      roster,
      updateLayout(
        this.#settings,
        { table: this.#table, slots: this.#slots },
        { free, removed, added, addedCounts },
      ),
    );
  }
}

interface Layout {
  readonly slots: Slots;
  readonly table: RingTable;
}

/** Builds a ring from scratch. */
function buildLayout({ keys, tokens }: RingSettings, roster: Roster): Layout {
  const { names } = roster;
  const counts = tokenCounts(roster, names, tokens);
  const { high, low } = makeTokens(keys, names, counts);
  // Slots are in the order of names here, so the smaller slot is the smaller name.
  return { slots: { names, counts }, table: sortTokens(high, low, counts, (a, b) => a - b) };
}

interface Change {
  /** All slots that are free after the removals. */
  readonly free: readonly number[];
  /** The number of tokens removed. */
  readonly removed: number;
  /** Names of new nodes. */
  readonly added: readonly string[];
  /** The token counts of the new nodes. */
  readonly addedCounts: readonly number[];
}

/** Builds a ring incrementally from an existing one. */
function updateLayout({ keys }: RingSettings, before: Layout, change: Change): Layout {
  const names = [...before.slots.names];
  const counts = [...before.slots.counts];
  let { table } = before;
  if (change.removed > 0) {
    const dropped = new Uint8Array(names.length);
    for (const slot of change.free) dropped[slot] = 1;
    table = filterTokens(table, dropped, table.size - change.removed);
  }
  for (const slot of change.free) counts[slot] = 0;
  if (change.added.length === 0) return { slots: { names, counts }, table };
  const slots = change.added.map((name, i) => {
    const slot = change.free[i] ?? names.length;
    names[slot] = name;
    counts[slot] = change.addedCounts[i]!;
    return slot;
  });
  const { high, low } = makeTokens(keys, change.added, change.addedCounts);
  const sorted = sortTokens(high, low, change.addedCounts, (a, b) => a - b);
  const owner = Uint32Array.from(sorted.owner, (i) => slots[i]!);
  const added = new RingTable(sorted.high, sorted.low, owner, sorted.buckets);
  return {
    slots: { names, counts },
    table: mergeTokens(table, added, {
      slots: names.length,
      order: (a, b) => compareNames(names[a]!, names[b]!),
    }),
  };
}

interface Values<T> {
  readonly values: readonly T[];
  readonly names: readonly string[];
  readonly roster: Roster;
}

/** Lookups on a ring. */
class RingLocator<T> implements Locator<T> {
  readonly #table: RingTable;
  readonly #keys: KeySpace;
  readonly #values: readonly T[];
  readonly #have: number;
  /** Maximum owner count on the fast path. */
  readonly #plain: number;
  readonly #native: boolean;
  readonly #kernel: Kernel;
  readonly #high: Uint32Array;
  readonly #buckets: Uint32Array;
  readonly #shift: number;
  readonly #lists: OwnerLists<T>;
  /** Whether a list's slot follows from the top bits of the key instead of the position. */
  readonly #byKey: boolean;
  readonly #listShift: number;
  readonly #names: readonly string[];
  readonly #roster: Roster;

  constructor(
    table: RingTable,
    { keys, cachedLists }: RingSettings,
    { values, names, roster }: Values<T>,
  ) {
    this.#table = table;
    this.#keys = keys;
    this.#values = values;
    this.#names = names;
    this.#roster = roster;
    this.#have = roster.names.length;
    this.#plain = Math.min(7, this.#have);
    this.#native = keys.native;
    this.#kernel = keys.kernel;
    this.#high = table.high;
    this.#buckets = table.buckets;
    this.#shift = table.shift;
    this.#lists = new OwnerLists(table.size, cachedLists);
    // With fewer slots than positions, collisions are unavoidable. Indexing by key lets the slot
    // load during the token search.
    this.#byKey = keys.native && table.size > 2 ** this.#lists.bits;
    this.#listShift = 32 - this.#lists.bits;
  }

  /** The fast path is inlined by hand: with calls it takes a third longer on V8. */
  lookup(key: LookupKey, count: number, options?: LookupOptions): readonly T[] {
    if (count >>> 0 !== count || count === 0 || count > this.#plain || options !== undefined) {
      return this.#lookUp(key, count, options);
    }
    const high = this.#native && typeof key === "string"
      ? this.#kernel.hashText(key)
      : this.#keys.stretched(key);
    const tokens = this.#high;
    let at = this.#buckets[high >>> this.#shift]!;
    // Prefetch the list's cache slot while the tokens load.
    const near = (this.#byKey ? high >>> this.#listShift : at) + count * 0x9e37;
    if (at + 5 <= tokens.length && this.#lists.reach(near)) {
      // Count the next four tokens that are below the key, using the signs of 31-bit differences to
      // avoid unpredictable branches.
      const half = high >>> 1;
      at += ((tokens[at]! >>> 1) - half >>> 31) + ((tokens[at + 1]! >>> 1) - half >>> 31) +
        ((tokens[at + 2]! >>> 1) - half >>> 31) + ((tokens[at + 3]! >>> 1) - half >>> 31);
      // This token is nearly always above the key.
      if (tokens[at]! <= high) at = this.#find(high);
    } else at = this.#find(high);
    const number = (this.#byKey ? high >>> this.#listShift : at) + count * 0x9e37;
    const tag = at << 4 | count;
    return this.#lists.get(number, tag) ??
      this.#lists.keep(number, tag, this.#collect(at, count));
  }

  #lookUp(key: LookupKey, wanted: number, options?: LookupOptions): readonly T[] {
    const count = ownerCount(wanted, this.#have, options);
    const high = this.#keys.stretched(key);
    if (count === 0) return Object.freeze([]);
    const at = this.#find(high);
    const spreads = options?.spreadZones === true;
    if (count > 7) {
      return Object.freeze(spreads ? this.#spread(at, count) : this.#collect(at, count));
    }
    const variant = spreads ? count + 8 : count;
    const number = (this.#byKey ? high >>> this.#listShift : at) + variant * 0x9e37;
    const tag = at << 4 | variant;
    return this.#lists.get(number, tag) ??
      this.#lists.keep(
        number,
        tag,
        spreads ? this.#spread(at, count) : this.#collect(at, count),
      );
  }

  /** Returns the index of the first token at or above the key, wrapping around. */
  #find(high: number): number {
    const at = this.#table.find(high, this.#kernel.words[0]!);
    return at === this.#high.length ? 0 : at;
  }

  /**
   * Unrolled for up to three owners, since an array literal is twice as fast as a growing array.
   */
  #collect(at: number, count: number): T[] {
    if (count > 3) {
      const next = this.#different(at);
      const list: T[] = [];
      while (list.length < count) list.push(this.#values[next()]!);
      return list;
    }
    const { owner } = this.#table;
    const values = this.#values;
    const a = owner[at]!;
    if (count === 1) return [values[a]!];
    let i = this.#after(at);
    while (owner[i] === a) i = this.#after(i);
    const b = owner[i]!;
    if (count === 2) return [values[a]!, values[b]!];
    do i = this.#after(i); while (owner[i] === a || owner[i] === b);
    return [values[a]!, values[b]!, values[owner[i]!]!];
  }

  /** Returns the next token's index, wrapping around. */
  #after(i: number): number {
    return i + 1 === this.#high.length ? 0 : i + 1;
  }

  /** Returns an iterator function over the distinct nodes' slots, starting at token `at`. */
  #different(at: number): () => number {
    const { owner } = this.#table;
    const seen = new Uint8Array(this.#values.length);
    let i = at;
    return () => {
      while (seen[owner[i]!] === 1) i = this.#after(i);
      seen[owner[i]!] = 1;
      return owner[i]!;
    };
  }

  #spread(at: number, count: number): T[] {
    return spread(this.#different(at), count, { names: this.#names, zones: this.#roster.zones })
      .map((slot) => this.#values[slot]!);
  }
}
