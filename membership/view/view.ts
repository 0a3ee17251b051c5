/**
 * The local membership view and its subscribers.
 *
 * @module
 */
import type { Peer } from "../../shard/peer.ts";
import type { Algorithm } from "../../shard/placement.ts";
import { sharder } from "../../shard/sharder.ts";
import type { Sharder } from "../../shard/sharder.ts";
import { Observers, samePeers } from "./observers.ts";
import type { Observer, ObserversHost } from "./observers.ts";
import { described, selected, type ShardByTags, weightWarning } from "./tag_sharding.ts";
import { watch, Watchers } from "../../kit/watch.ts";
import type { WatchOptions } from "../../kit/watch.ts";

/** Callbacks of {@link View}. */
export interface ViewHost extends ObserversHost {
  /** Reports a key placement warning. */
  sharderWarns(detail: string): void;
}

/** The current peer list, the sharder made of it, its observers and its watchers. */
export class View {
  readonly #algorithm: Algorithm;
  readonly #byTags: ShardByTags | undefined;
  readonly #observers: Observers;
  readonly #watchers = new Watchers();
  readonly #host: ViewHost;
  #peers: readonly Peer[];
  #sharder: Sharder | undefined;
  #sharded: readonly Peer[] | undefined;

  /** Creates a view of `peers`. */
  constructor(peers: readonly Peer[], algorithm: Algorithm, host: ViewHost, byTags?: ShardByTags) {
    this.#byTags = byTags;
    this.#host = host;
    this.#peers = frozen(peers);
    this.#algorithm = algorithm;
    this.#observers = new Observers(host);
  }

  /** The current peers. Frozen. */
  get peers(): readonly Peer[] {
    return this.#peers;
  }

  /** The sharder for the current peers, computed lazily. */
  get sharder(): Sharder {
    if (this.#sharder === undefined || this.#sharded !== this.#peers) {
      const by = this.#byTags;
      const peers = by === undefined ? this.#peers : selected(this.#peers, by);
      this.#sharder = this.#sharder?.withPeers(peers) ??
        sharder(this.#algorithm, peers, by && { describe: (peer) => described(peer, by) });
      this.#sharded = this.#peers;
      const warning = this.#sharder.warning ?? (by && weightWarning(this.#sharder.peers, by));
      if (warning !== undefined) this.#host.sharderWarns(warning);
    }
    return this.#sharder;
  }

  /** The number of observers and watchers. */
  get subscribers(): number {
    return this.#observers.size + this.#watchers.size;
  }

  /** Stores a list and returns whether it changed. {@link View.announce} notifies subscribers. */
  take(peers: readonly Peer[]): boolean {
    if (samePeers(this.#peers, peers)) return false;
    this.#peers = frozen(peers);
    return true;
  }

  /** Notifies observers and watchers of the current list. */
  announce(): void {
    this.#observers.notify(this.#peers);
    this.#watchers.changed();
  }

  /** Adds an observer, and returns a function that removes it. */
  observe(observer: Observer): () => void {
    return this.#observers.add(observer, this.#peers);
  }

  /** Iterates over peer lists, starting with the current one. */
  watch(options: WatchOptions): AsyncIterableIterator<readonly Peer[]> {
    return watch<readonly Peer[]>({
      current: () => this.#peers,
      subscribe: (change, end) => this.#watchers.subscribe(change, end),
    }, options);
  }

  /** Removes all observers and watchers. */
  end(): void {
    this.#observers.stop();
    this.#watchers.end();
  }
}

function frozen(peers: readonly Peer[]): readonly Peer[] {
  return Object.isFrozen(peers) ? peers : Object.freeze([...peers]);
}
