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
    const peer = this.#sorted[this.#position(name)];
    return peer?.name === name ? peer : undefined;
  }

  /** Adds or replaces a peer. */
  set(peer: Peer): void {
    const at = this.#position(peer.name);
    const known = this.#sorted[at];
    const replaces = known?.name === peer.name;
    if (replaces && samePeer(known, peer)) return;
    this.#sorted.splice(at, replaces ? 1 : 0, Object.freeze({ ...peer }));
    this.#touched = true;
  }

  /** Removes a peer. */
  delete(name: string): void {
    const at = this.#position(name);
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

  #position(name: string): number {
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compareNames(this.#sorted[middle]!.name, name) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
