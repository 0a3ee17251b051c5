import { compareNames } from "../../../kit/pure/names.ts";
import { type Peer, samePeer } from "../../../shard/peer.ts";
import { encodeTags, NO_TAGS } from "../../tags.ts";
import { hash } from "./hash.ts";

/** The peers sorted by name, with change detection. */
export class PeerView {
  readonly #sorted: Peer[] = [];
  #published: readonly Peer[] = Object.freeze([]);
  #touched = false;
  #checksum = 0;

  /** The view last returned by {@link take}. */
  get last(): readonly Peer[] {
    return this.#published;
  }

  /** The current number of peers. */
  get size(): number {
    return this.#sorted.length;
  }

  /** The sum of the peers' hashes, uint32. It is the same on all nodes that have the same view. */
  get checksum(): number {
    return this.#checksum;
  }

  /** Returns the first matching peer after (1) or before (−1) a name, continuing at the other end. */
  nearest(name: string, direction: 1 | -1, wanted: (peer: Peer) => boolean): Peer | undefined {
    const { length } = this.#sorted;
    const start = position(this.#sorted, name) - (direction === 1 ? 0 : 1);
    for (let steps = 0; steps < length; steps++) {
      const peer = this.#sorted[(start + direction * steps + length) % length]!;
      if (peer.name !== name && wanted(peer)) return peer;
    }
    return undefined;
  }

  /** The peer of a name. */
  named(name: string): Peer | undefined {
    return peerNamed(this.#sorted, name);
  }

  /** Adds or replaces a peer. */
  set(peer: Peer): void {
    const at = position(this.#sorted, peer.name);
    const known = this.#sorted[at];
    const replaces = known?.name === peer.name;
    if (replaces && samePeer(known, peer)) return;
    this.#checksum = this.#checksum + hashOf(peer) - (replaces ? hashOf(known) : 0) >>> 0;
    this.#sorted.splice(at, replaces ? 1 : 0, Object.freeze({ ...peer }));
    this.#touched = true;
  }

  /** Removes a peer. */
  delete(name: string): void {
    const at = position(this.#sorted, name);
    const known = this.#sorted[at];
    if (known?.name !== name) return;
    this.#checksum = this.#checksum - hashOf(known) >>> 0;
    this.#sorted.splice(at, 1);
    this.#touched = true;
  }

  /** Returns the view if it changed since the last call. */
  take(): readonly Peer[] | undefined {
    if (!this.#touched) return undefined;
    this.#touched = false;
    const last = this.#published;
    const unchanged = last.length === this.#sorted.length &&
      last.every((peer, i) => samePeer(peer, this.#sorted[i]!));
    if (unchanged) return undefined;
    this.#published = Object.freeze(this.#sorted.slice());
    return this.#published;
  }
}

/** Finds a peer in a list that is sorted by name. */
export function peerNamed(sorted: readonly Peer[], name: string): Peer | undefined {
  const peer = sorted[position(sorted, name)];
  return peer?.name === name ? peer : undefined;
}

function hashOf({ name, addr, generation, state, tags = NO_TAGS }: Peer): number {
  return hash(`${addr} ${generation} ${state} ${encodeTags(tags)} ${name}`, 0x9e37_79b1);
}

function position(sorted: readonly Peer[], name: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareNames(sorted[middle]!.name, name) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
