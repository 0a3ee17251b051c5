import { assertInteger, withDefaults } from "../kit/pure/options.ts";
import { Ring } from "./internal/_ring.ts";
import { compareNames } from "../kit/pure/names.ts";
import { kernel } from "./hash/_kernel.ts";
import type { Placement } from "./placement.ts";

/** Keys that go from one node to another. */
export interface Flow {
  /** The previous owner, or `undefined` if there was none. */
  readonly from: string | undefined;
  /** The new owner, or `undefined` if there is none. */
  readonly to: string | undefined;
  /** Share of the whole key space, 0 … 1. */
  readonly share: number;
}

/** The keys whose first owner changes. */
export interface Movement {
  /** Share of the key space that changes its first owner, 0 … 1. */
  readonly share: number;
  /** The flows, sorted bytewise by `from` and then `to`, with `undefined` first. Frozen. */
  readonly flows: readonly Flow[];
  /** Whether shares are exact (ring) or estimated from samples. */
  readonly exact: boolean;
  /** Standard error of `share`, √(share·(1 − share)/samples); 0 if exact. */
  readonly standardError: number;
  /** Keys that were looked up; 0 if exact. */
  readonly samples: number;
}

/** Settings of an estimate. */
export interface MovementOptions {
  /** Keys to look up where movement is not exact. The error falls with 1/√samples. 1 … 16,777,216. @default {16_384} */
  readonly samples?: number;
}

/**
 * Computes the share of the key space whose first owner differs between two placements, and the
 * flows between nodes.
 *
 * For two rings with the same hash family it sums the token ranges exactly, as 64-bit integers.
 * Otherwise it samples a fixed sequence of keys, so the estimate is deterministic.
 *
 * @example Usage
 * ```ts
 * import { movement, ring } from "@ck/cluster/shard";
 * import { assert } from "@std/assert";
 *
 * const before = ring().place(["a", "b", "c"]);
 * const { share, flows, exact } = movement(before, before.with("d"));
 *
 * assert(exact && Math.abs(share - 1 / 4) < 0.05);
 * assert(flows.every(({ to }) => to === "d")); // keys move only to the new node
 * ```
 *
 * @param before The old placement.
 * @param after The new placement.
 * @param options Settings.
 * @returns The movement, frozen.
 * @throws {TypeError} If an option is unknown.
 * @throws {RangeError} If `samples` is out of range.
 */
export function movement(
  before: Placement,
  after: Placement,
  options: MovementOptions = {},
): Movement {
  const action = "estimate movement";
  const { samples } = withDefaults(action, options, { samples: 16_384 });
  assertInteger(action, "samples", samples, 16_777_216);
  const exact = before instanceof Ring && after instanceof Ring && before.hash === after.hash;
  const flows = new Map<string | undefined, Map<string | undefined, number>>();
  const add = (from: string | undefined, to: string | undefined, share: number) => {
    if (from === to || share === 0) return;
    let row = flows.get(from);
    if (row === undefined) flows.set(from, row = new Map());
    row.set(to, (row.get(to) ?? 0) + share);
  };
  if (exact) compareRings(before, after, add);
  else sample(before, after, { samples, add });

  const list: Flow[] = [];
  for (const from of sortNames(flows.keys())) {
    const row = flows.get(from)!;
    for (const to of sortNames(row.keys())) {
      list.push(Object.freeze({ from, to, share: row.get(to)! }));
    }
  }
  const share = Math.min(1, list.reduce((sum, flow) => sum + flow.share, 0));
  return Object.freeze({
    share,
    flows: Object.freeze(list),
    exact,
    standardError: exact ? 0 : Math.sqrt(share * (1 - share) / samples),
    samples: exact ? 0 : samples,
  });
}

function sortNames(names: Iterable<string | undefined>): (string | undefined)[] {
  const list = [...names];
  const known = list.filter((name) => name !== undefined).sort(compareNames);
  return list.includes(undefined) ? [undefined, ...known] : known;
}

type Add = (from: string | undefined, to: string | undefined, share: number) => void;

/** Walks both rings together. Each range between adjacent tokens has one old and one new owner. */
function compareRings(before: Ring, after: Ring, add: Add): void {
  const a = Ring.reveal(before);
  const b = Ring.reveal(after);
  const columns = b.names.length + 1;
  // Sum high and low words separately: a double holds the sum of 2^21 32-bit words exactly.
  const highs = new Map<number, number>();
  const lows = new Map<number, number>();
  let i = 0;
  let j = 0;
  let lastHigh = 0;
  let lastLow = -1; // The range up to token 0 contains key 0.
  while (i <= a.table.size || j <= b.table.size) {
    const iHigh = i < a.table.size ? a.table.high[i]! : 0xffff_ffff;
    const iLow = i < a.table.size ? a.table.low[i]! : 0xffff_ffff;
    const jHigh = j < b.table.size ? b.table.high[j]! : 0xffff_ffff;
    const jLow = j < b.table.size ? b.table.low[j]! : 0xffff_ffff;
    const first = iHigh < jHigh || (iHigh === jHigh && iLow <= jLow);
    const high = first ? iHigh : jHigh;
    const low = first ? iLow : jLow;
    if (high !== lastHigh || low !== lastLow) {
      const from = slotAt(a, i);
      const to = slotAt(b, j);
      if (a.names[from] !== b.names[to]) {
        const flow = from * columns + to;
        highs.set(flow, (highs.get(flow) ?? 0) + (high - lastHigh));
        lows.set(flow, (lows.get(flow) ?? 0) + (low - lastLow));
      }
      lastHigh = high;
      lastLow = low;
    }
    if (i <= a.table.size && iHigh === high && iLow === low) i++;
    if (j <= b.table.size && jHigh === high && jLow === low) j++;
  }
  for (const [flow, high] of highs) {
    const keys = (BigInt(high) << 32n) + BigInt(lows.get(flow)!);
    add(
      a.names[Math.floor(flow / columns)],
      b.names[flow % columns],
      Number(keys) / 2 ** 64,
    );
  }
}

/**
 * Returns the slot that owns the keys up to token `i`, wrapping after the last token. An empty ring
 * gives an unused slot.
 */
function slotAt({ table: { owner }, names }: ReturnType<typeof Ring.reveal>, i: number): number {
  return owner[i] ?? owner[0] ?? names.length;
}

interface Sampling {
  readonly samples: number;
  readonly add: Add;
}

function sample(before: Placement, after: Placement, { samples, add }: Sampling): void {
  const words = kernel();
  const texts = before.hash !== after.hash;
  const first = (placement: Placement, key: bigint | string): string | undefined =>
    placement.owners(key, Math.min(1, placement.nodes.length))[0];
  for (let i = 0; i < samples; i++) {
    const key = words.join(words.run.derive(i + 1, 0x9e3779b9) >>> 0);
    const sampleKey = texts || before.hash.bits === 32 ? key.toString(16) : key;
    add(first(before, sampleKey), first(after, sampleKey), 1 / samples);
  }
}
