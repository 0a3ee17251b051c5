import type { Address } from "../gossip/strategy.ts";
import type { Observer } from "../membership/view/observers.ts";
import type { Key } from "../shard/key.ts";
import type { Operation, Peer, PeerState } from "../shard/peer.ts";
import type { LookupOptions } from "../shard/placement.ts";
import type { Cluster } from "./cluster.ts";
import type { MemberProcess } from "./process/member_process.ts";

/** One node of a `World`. It survives its processes: a crash ends one, a restart begins another. */
export interface WorldNode {
  /** Position in `World.nodes`. */
  readonly index: number;
  /** Its name. */
  readonly name: string;
  /** Where its process listens, or did last. */
  readonly address: Address;
  /** Whether a process runs. */
  readonly running: boolean;
  /** What it believes: all members, itself included, sorted by name. Empty while no process runs. */
  readonly peers: readonly Peer[];
  /** What it declared last. */
  readonly state: PeerState;
  /**
   * The owners of a key, as this node sees them.
   *
   * @throws {NotEnoughNodesError} When it knows fewer than `count` eligible members.
   * @throws {RangeError} When no process runs.
   */
  lookup(
    key: Key | string,
    count: number,
    op?: Operation,
    options?: LookupOptions,
  ): readonly Peer[];
  /**
   * Declares another state, as `Node.changeState`. Takes effect as time advances.
   *
   * @throws {RangeError} When no process runs.
   */
  changeState(state: PeerState): void;
  /**
   * Calls an observer with the whole peer list after each change, over restarts of the process as well, as `Node.observe`. An
   * observer that returns a promise is busy until that settles: no promise settles within `World.advance`. What an observer
   * throws comes out of the call that lets time pass, and the world is of no use after it.
   *
   * @returns Ends it.
   */
  observe(observer: Observer): () => void;
}

/** What a {@link Member} begins with. */
export interface MemberOptions {
  readonly index: number;
  readonly name: string;
  readonly clusterName: string;
  /** Whether each of its processes declares itself a participant. */
  readonly participates: boolean;
}

interface Follower {
  readonly observer: Observer;
  /** Ends it in the process that runs. */
  end: () => void;
}

/** A node of a world: a slot of the cluster, and who follows it. */
export class Member implements WorldNode {
  readonly index: number;
  readonly name: string;
  readonly #cluster: Cluster;
  readonly #participates: boolean;
  readonly #followers = new Set<Follower>();

  /** Takes the next slot; no process runs. */
  constructor(cluster: Cluster, { index, name, clusterName, participates }: MemberOptions) {
    this.#cluster = cluster;
    this.#participates = participates;
    this.index = index;
    this.name = name;
    cluster.slot({ name, clusterName });
  }

  /** What runs. */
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
    throw new RangeError(`Cannot ${action} as a process must run: ${this.name} has none`);
  }
}
