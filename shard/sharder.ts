import { synchronous } from "../kit/pure/synchronous.ts";
import { misuse, withDefaults } from "../kit/pure/options.ts";
import { compareNames } from "../kit/pure/names.ts";
import type { LookupKey } from "./key.ts";
import type { Node, NodeSpec } from "./node.ts";
import type { Operation, Peer, PeerState } from "./peer.ts";
import type { Algorithm, Locator, LookupOptions, Placement } from "./placement.ts";

/** Settings of a sharder. */
export interface SharderOptions {
  /**
   * Returns a peer's weight and zone. Called once per peer for each new sharder, and must return
   * the same on all members.
   *
   * @default {() => ({})}
   */
  readonly describe?: (peer: Peer) => Omit<NodeSpec, "name">;
}

/** An immutable mapping of keys to a cluster's peers, rebuilt when the peers change. */
export interface Sharder {
  /** The placement algorithm. */
  readonly algorithm: Algorithm;
  /** The peers that can own keys (all but viewers), sorted by name, bytewise. Frozen. */
  readonly peers: readonly Peer[];
  /** See {@link Placement.warning}. */
  readonly warning?: string | undefined;
  /**
   * Returns a key's owners in preference order.
   *
   * @param key A string, a safe integer or a ready hash; see {@link LookupKey}.
   * @param count The number of distinct owners, a non-negative integer; 0 gives an empty list.
   * @param op `read` considers participants and terminating peers, `readWrite` only participants.
   * @param options Lookup options.
   * @returns A frozen list of exactly `count` peers, or fewer by `atMost`; lists may be shared between calls.
   * @throws {NotEnoughNodesError} If fewer than `count` peers are eligible, without `atMost`.
   * @throws {TypeError} If `op` is invalid, or `key` is not a string, a number or a bigint.
   * @throws {RangeError} If `count` is negative or fractional, or `key` is a number that is not a safe integer or a bigint beyond 64 bits.
   */
  lookup(
    key: LookupKey,
    count: number,
    op?: Operation,
    options?: LookupOptions,
  ): readonly Peer[];
  /**
   * Derives a sharder of exactly these peers. A small change generates tokens only for new peers.
   *
   * @param peers All peers, in any order. For duplicate names, the last wins.
   * @returns A new sharder; this one is unchanged.
   */
  withPeers(peers: Iterable<Peer>): Sharder;
}

/**
 * Creates a sharder, which places keys on peers by their state. It keeps one placement for reads
 * (participants and terminating peers) and one for writes (participants only). They are shared
 * while no peer is terminating.
 *
 * @example Usage
 * ```ts
 * import { type Peer, ring, sharder } from "@ck/cluster/shard";
 * import { assertEquals } from "@std/assert";
 *
 * const peer = (name: string, state: Peer["state"]): Peer =>
 *   ({ name, addr: `${name}:80`, self: false, state });
 * const before = sharder(ring(), [peer("a", "participant"), peer("b", "participant")]);
 * const after = before.withPeers([peer("a", "participant"), peer("b", "terminating")]);
 *
 * assertEquals(after.lookup("user:42", 2, "read").length, 2);
 * assertEquals(after.lookup("user:42", 1).map(({ name }) => name), ["a"]); // b takes no new writes
 * ```
 *
 * @param algorithm The placement algorithm.
 * @param peers The peers.
 * @param options Settings.
 * @returns The sharder.
 * @throws {TypeError} If an option is unknown, a name is not a string, or a state is invalid.
 */
export function sharder(
  algorithm: Algorithm,
  peers: Iterable<Peer> = [],
  options: SharderOptions = {},
): Sharder {
  withDefaults("create a sharder", options, {
    describe: (_peer: Peer): Omit<NodeSpec, "name"> => ({}),
  });
  const nothing = synchronous(algorithm.place([]));
  return new PeerSharder(algorithm, options, peers, { read: nothing, readWrite: nothing });
}

const states: readonly PeerState[] = ["viewer", "participant", "terminating"];

interface Placements {
  readonly read: Placement;
  readonly readWrite: Placement;
}

class PeerSharder implements Sharder {
  readonly algorithm: Algorithm;
  readonly peers: readonly Peer[];
  readonly #options: SharderOptions;
  readonly #placements: Placements;
  readonly #read: Locator<Peer>;
  readonly #readWrite: Locator<Peer>;

  constructor(
    algorithm: Algorithm,
    options: SharderOptions,
    peers: Iterable<Peer>,
    before: Placements,
  ) {
    const byName = new Map<string, Peer>();
    for (const { name, addr, self, state, tags } of peers) {
      if (!states.includes(state)) {
        throw new TypeError(
          misuse("place peers", `'state' must be ${states.join(" or ")}`, state),
        );
      }
      byName.set(name, Object.freeze({ name, addr, self, state, ...tags && { tags } }));
    }
    const owners = [...byName.values()].filter(({ state }) => state !== "viewer")
      .sort((a, b) => compareNames(a.name, b.name));
    const nodes = owners.map((peer): Node =>
      options.describe === undefined
        ? peer.name
        : { ...synchronous(options.describe(peer)), name: peer.name }
    );
    const writable = nodes.filter((_, i) => owners[i]!.state === "participant");

    const read = synchronous(before.read.update(nodes));
    // Deriving from a superset generates no tokens. Use the previous placement if it is one; `read`
    // always is.
    const known = new Set(before.readWrite.nodes);
    const had = owners.every(({ name, state }) => state !== "participant" || known.has(name));
    const readWrite = writable.length === nodes.length
      ? read
      : synchronous((had ? before.readWrite : read).update(writable));
    const locatorOf = (placement: Placement) =>
      synchronous(placement.project((name) => byName.get(name)!));

    this.algorithm = algorithm;
    this.peers = Object.freeze(owners);
    this.#options = options;
    this.#placements = { read, readWrite };
    this.#read = locatorOf(read);
    this.#readWrite = readWrite === read ? this.#read : locatorOf(readWrite);
    Object.freeze(this);
  }

  get warning(): string | undefined {
    return this.#placements.read.warning;
  }

  lookup(
    key: LookupKey,
    count: number,
    op: Operation = "readWrite",
    options?: LookupOptions,
  ): readonly Peer[] {
    if (op === "readWrite") return this.#readWrite.lookup(key, count, options);
    if (op === "read") return this.#read.lookup(key, count, options);
    throw new TypeError(
      misuse("look up owners", "'op' must be read or readWrite", op),
    );
  }

  withPeers(peers: Iterable<Peer>): Sharder {
    return new PeerSharder(this.algorithm, this.#options, peers, this.#placements);
  }
}
