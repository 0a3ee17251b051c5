import { compareNames } from "../../../kit/pure/names.ts";
import { type Peer, samePeer } from "../../../shard/peer.ts";

/** The peers sorted by name, with change detection. */
export class PeerView {
  readonly #sorted: Peer[] = [];
  #published: readonly Peer[] = Object.freeze([]);
  #touched = false;

  /** The view last returned by {@link take}. */
  get last(): readonly Peer[] {
    return this.#published;
  }

  /** The current number of peers. */
  get size(): number {
    return this.#sorted.length;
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
    this.#sorted.splice(at, replaces ? 1 : 0, Object.freeze({ ...peer }));
    this.#touched = true;
  }

  /** Removes a peer. */
  delete(name: string): void {
    const at = position(this.#sorted, name);
    if (this.#sorted[at]?.name !== name) return;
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
