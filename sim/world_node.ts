import type { Address } from "../gossip/strategy.ts";
import type { Observer } from "../membership/view/observers.ts";
import type { Key } from "../shard/key.ts";
import type { Operation, Peer, PeerState } from "../shard/peer.ts";
import type { LookupOptions } from "../shard/placement.ts";
import type { Cluster } from "./cluster.ts";
import type { MemberProcess } from "./process/member_process.ts";

/** A node of a `World`. The object stays valid across crashes and restarts of its process. */
export interface WorldNode {
  /** Position in `World.nodes`. */
  readonly index: number;
  /** The node's name: `n` followed by its zero-padded index. */
  readonly name: string;
  /** The address of the node's current or most recent process. */
  readonly address: Address;
  /** Whether the node's process is running. */
  readonly running: boolean;
  /** The members in this node's view, including itself, sorted by name. Empty while stopped. */
  readonly peers: readonly Peer[];
  /** The state that the node last announced, or `viewer` while it is stopped. */
  readonly state: PeerState;
  /**
   * The owners of a key, as this node sees them.
   *
   * @throws {NotEnoughNodesError} When it knows fewer than `count` eligible members.
   * @throws {RangeError} When the node is not running.
   */
  lookup(
    key: Key | string,
    count: number,
    op?: Operation,
    options?: LookupOptions,
  ): readonly Peer[];
  /**
   * Announces a new state, like `Node.changeState`. The change spreads as time advances.
   *
   * @throws {RangeError} When the node is not running.
   */
  changeState(state: PeerState): void;
  /**
   * Calls an observer with the full peer list after each change, like `Node.observe`. The
   * subscription survives restarts.
   *
   * An observer that returns a promise is not called again until it settles, which cannot happen
   * during `World.advance`. An exception from an observer propagates out of the call that advances
   * time and leaves the world unusable.
   *
   * @returns A function that unsubscribes the observer.
   */
  observe(observer: Observer): () => void;
}

export interface MemberOptions {
  readonly index: number;
  readonly name: string;
  readonly clusterName: string;
  /** Whether each of its processes declares itself a participant. */
  readonly participates: boolean;
}

interface Follower {
  readonly observer: Observer;
  /** Unsubscribes from the current process. */
  end: () => void;
}

/** A cluster slot together with its observers. */
export class Member implements WorldNode {
  readonly index: number;
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #participates: boolean;
  readonly #followers = new Set<Follower>();

  /** Allocates the next slot without starting a process. */
  constructor(cluster: Cluster, { index, name, clusterName, participates }: MemberOptions) {
    this.#cluster = cluster;
    this.#participates = participates;
    this.index = index;
    this.name = name;
    cluster.slot({ name, clusterName });
  }

  get process(): MemberProcess | undefined {
    return this.#cluster.running(this.index);
  }

  get address(): Address {
    return this.#cluster.slots[this.index]!.address;
  }

  get running(): boolean {
    return this.process !== undefined;
  }

  get peers(): readonly Peer[] {
    return this.process?.peers ?? [];
  }

  get state(): PeerState {
    return this.process?.state ?? "viewer";
  }

  lookup(
    key: Key | string,
    count: number,
    op: Operation = "readWrite",
    options?: LookupOptions,
  ): readonly Peer[] {
    return this.#running("look up a key").sharder.lookup(key, count, op, options);
  }

  changeState(state: PeerState): void {
    this.#running("change a state").changeState(state);
  }

  observe(observer: Observer): () => void {
    const follower: Follower = {
      observer: (peers) => {
        const goesOn = observer(peers);
        if (goesOn === false) this.#followers.delete(follower);
        return goesOn;
      },
      end: () => {},
    };
    this.#followers.add(follower);
    if (this.process !== undefined) follower.end = this.process.observe(follower.observer);
    return () => {
      this.#followers.delete(follower);
      follower.end();
    };
  }

  /** See `World.restart`. */
  restart(address: "same" | "new", seeds: readonly Address[] | undefined): void {
    this.process?.crash();
    const process = this.#cluster.start(this.index, { address });
    for (const follower of this.#followers) follower.end = process.observe(follower.observer);
    process.start(seeds ?? this.#cluster.discover(this.index));
    if (this.#participates) process.changeState("participant");
  }

  #running(action: string): MemberProcess {
    if (this.process !== undefined) return this.process;
    throw new RangeError(`Cannot ${action} as ${this.name} is not running: restart it first`);
  }
}
