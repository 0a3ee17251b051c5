import type { Peer } from "../shard/peer.ts";
import type { ViewChange } from "./observation.ts";

/** The lengths of the common prefix (`start`) and common suffix (`shared`) of two lists. */
export interface Differing {
  readonly start: number;
  readonly shared: number;
}

interface Difference extends Differing {
  readonly lost: readonly Peer[];
  readonly gained: readonly Peer[];
}

// Cache the last result: every watcher asks about the same change, and comparing is linear in the
// size of the view.
let cachedChange: ViewChange | undefined;
let cachedDifference: Difference = { start: 0, shared: 0, lost: [], gained: [] };

/**
 * Finds the changed range of a view. Cores reuse the frozen objects of unchanged peers, so
 * comparing by identity is enough. The change and its lists must not be mutated.
 */
export function differing(change: ViewChange): Differing {
  return differenceOf(change);
}

/** Returns the peers whose names left the view. `view-well-formed` ensures unique names. */
export function lost(change: ViewChange): readonly Peer[] {
  return differenceOf(change).lost;
}

/** Returns the peers whose names are new in the view. */
export function gained(change: ViewChange): readonly Peer[] {
  return differenceOf(change).gained;
}

function differenceOf(change: ViewChange): Difference {
  if (change === cachedChange) return cachedDifference;
  const { before, peers } = change;
  const min = Math.min(before.length, peers.length);
  let start = 0;
  while (start < min && before[start] === peers[start]) start++;
  let shared = 0;
  const rest = min - start;
  while (
    shared < rest && before[before.length - 1 - shared] === peers[peers.length - 1 - shared]
  ) shared++;
  const old = before.slice(start, before.length - shared);
  const now = peers.slice(start, peers.length - shared);
  cachedChange = change;
  cachedDifference = { start, shared, lost: without(old, now), gained: without(now, old) };
  return cachedDifference;
}

function without(peers: readonly Peer[], others: readonly Peer[]): readonly Peer[] {
  if (peers.length === 0 || others.length === 0) return peers;
  const names = new Set(others.map(({ name }) => name));
  return peers.filter(({ name }) => !names.has(name));
}
