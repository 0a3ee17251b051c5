/**
 * The members as a node sees them, and everybody who follows them.
 *
 * @module
 */
import type { Peer } from "../../shard/peer.ts";
import type { Algorithm } from "../../shard/placement.ts";
import { sharder } from "../../shard/sharder.ts";
import type { Sharder } from "../../shard/sharder.ts";
import { Observers, samePeers } from "./observers.ts";
import type { Observer, ObserversHost } from "./observers.ts";
import { watch, Watchers } from "../../kit/watch.ts";
import type { WatchOptions } from "../../kit/watch.ts";

/** What {@link View} tells. */
export interface ViewHost extends ObserversHost {
  /** The sharder has something to say about how keys are placed. */
  sharderWarns(detail: string): void;
}

/** The current peer list, the sharder made of it, its observers and its watchers. */
export class View {
  readonly #algorithm: Algorithm;
  readonly #observers: Observers;
  readonly #watchers = new Watchers();
  readonly #host: ViewHost;
  #peers: readonly Peer[];
  #sharder: Sharder | undefined;
  #sharded: readonly Peer[] | undefined;

  /** Creates a view of `peers`. */
  constructor(peers: readonly Peer[], algorithm: Algorithm, host: ViewHost) {
    this.#host = host;
    this.#peers = frozen(peers);
    this.#algorithm = algorithm;
    this.#observers = new Observers(host);
  }

  /** The list now. Frozen. */
  get peers(): readonly Peer[] {
    return this.#peers;
  }

  /** The sharder of the list now, made when first read after a change. */
  get sharder(): Sharder {
    if (this.#sharder === undefined || this.#sharded !== this.#peers) {
      this.#sharder = this.#sharder?.withPeers(this.#peers) ??
        sharder(this.#algorithm, this.#peers);
      this.#sharded = this.#peers;
      const { warning } = this.#sharder;
      if (warning !== undefined) this.#host.sharderWarns(warning);
    }
    return this.#sharder;
  }

  /** How many observers and watchers there are. */
  get followers(): number {
    return this.#observers.size + this.#watchers.size;
  }

  /** Takes a list; returns whether it says something new. Who follows is told by {@link View.announce}. */
  take(peers: readonly Peer[]): boolean {
    if (samePeers(this.#peers, peers)) return false;
    this.#peers = frozen(peers);
    return true;
  }

  /** Tells observers and watchers of the list now. */
  announce(): void {
    this.#observers.notify(this.#peers);
    this.#watchers.changed();
  }

  /** Adds an observer; returns what removes it. */
  observe(observer: Observer): () => void {
    return this.#observers.add(observer, this.#peers);
  }

  /** Iterates over the lists, beginning with the one now. */
  watch(options: WatchOptions): AsyncIterableIterator<readonly Peer[]> {
    return watch<readonly Peer[]>({
      current: () => this.#peers,
      subscribe: (change, end) => this.#watchers.subscribe(change, end),
    }, options);
  }

  /** Dismisses everybody: nobody is told of later lists. */
  end(): void {
    this.#observers.stop();
    this.#watchers.end();
  }
}

function frozen(peers: readonly Peer[]): readonly Peer[] {
  return Object.isFrozen(peers) ? peers : Object.freeze([...peers]);
}
