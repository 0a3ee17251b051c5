/**
 * `node.keys`: the keys that nodes own, and the ways to come and go that only protocols with keys have.
 *
 * @module
 */
import type { LocalWrite, NodeMetadata, NodeState } from "../gossip/scuttlebutt/mod.ts";
import type { CallOptions } from "../kit/calls.ts";
import { leave } from "./lifecycle/lifecycle.ts";
import type { NodeParts } from "./_node_parts.ts";
import { joinAddresses } from "./lifecycle/addresses.ts";

/** What {@link NodeKeys} need of the life of their node. */
export interface NodeKeysHost {
  /** @throws {StoppedError} When the node is stopped. */
  readonly requireRunning: (action: string) => void;
  /** @throws {DOMException} `InvalidStateError` when the node has left; {@link StoppedError} when it is stopped. */
  readonly requireMember: (action: string) => void;
  /** Starts the node unless it is started. */
  readonly begin: () => void;
  /** Looks for missing members in the background from now on, unless the node ended meanwhile. */
  readonly keepOn: () => void;
  /** The node leaves from now on. */
  readonly left: () => void;
}

/**
 * The keys that nodes own: each writes its own, and all others come to hold them. There with every gossip protocol; where nodes own no
 * keys (`swim()`), each member throws a `TypeError` that says so.
 *
 * @example Usage
 * ```ts
 * import { memoryNetwork, Node, scuttlebutt } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * const network = memoryNetwork();
 * const node = new Node({
 *   name: "a",
 *   advertiseAddr: "10.0.0.1:8080",
 *   clusterName: "example",
 *   gossip: scuttlebutt(),
 *   transport: network.transport("10.0.0.1:8080"),
 * });
 * await node.keys.join([]);
 * node.keys.set("version", "1.4.2");
 *
 * assertEquals(node.keys.of("a")?.entries.map(({ key, value }) => [key, value]), [["version", "1.4.2"]]);
 * await node.stop();
 * ```
 */
export class NodeKeys {
  readonly #parts: NodeParts;
  readonly #host: NodeKeysHost;

  /** Made by the node alone. */
  constructor(parts: NodeParts, host: NodeKeysHost) {
    this.#parts = parts;
    this.#host = host;
  }

  /**
   * Sets an own key; the others hear of it with the next rounds of gossip. A key that has this value already stays as it is. Before the
   * start, too. A value above the protocol's `warnValueBytes` (4 KiB) is worth a warning in the log.
   *
   * @throws {RangeError} When the key has more than 255 bytes or begins with `_internal:`, the value has more than `maxValueBytes`
   * (64 KiB), or the node would have too many keys or bytes. Nothing changed, in all cases.
   * @throws {TypeError} When key or value is no string of well-formed Unicode, or the gossip protocol's nodes own no keys.
   * @throws {DOMException} `InvalidStateError` when the node has left.
   * @throws {StoppedError} When the node is stopped.
   */
  set(key: string, value: string): LocalWrite {
    this.#host.requireRunning("upsert a key");
    return this.#parts.keyValues.upsert(key, value);
  }

  /** Deletes an own key; one that is absent stays absent. @throws As {@link NodeKeys.set} does for keys; nothing changed then. */
  delete(key: string): LocalWrite {
    this.#host.requireRunning("delete a key");
    return this.#parts.keyValues.delete(key);
  }

  /** The node itself, with its keys. Frozen. @throws {TypeError} When the gossip protocol's nodes own no keys. */
  get own(): NodeState {
    return this.#parts.keyValues.require("show the own keys").localNode;
  }

  /**
   * What this node holds of another one, or of itself, keys included; `undefined` when it knows of none. Frozen.
   *
   * @param name The name of the node.
   * @throws {TypeError} When the gossip protocol's nodes own no keys.
   */
  of(name: string): NodeState | undefined {
    return this.#parts.keyValues.require("show the keys of a node").node(name);
  }

  /**
   * All nodes, sorted by name, this one included, and those that are down or left until they expire; without their keys. Frozen.
   *
   * @throws {TypeError} When the gossip protocol's nodes own no keys.
   */
  nodes(): readonly NodeMetadata[] {
    return this.#parts.keyValues.nodes();
  }

  /**
   * Iterates over all nodes with their keys: how they are now, then the latest after each change. Slow consumers skip what was in
   * between; for every single change listen to the events of {@link NodeEventMap}. Ends, without an error, when the signal aborts or the
   * node is stopped.
   *
   * @throws {TypeError} When the gossip protocol's nodes own no keys.
   */
  watch(options: CallOptions = {}): AsyncIterableIterator<readonly NodeState[]> {
    return this.#parts.keyValues.watch(options);
  }

  /**
   * Joins through `addresses`, and starts the node unless it is started. Every address of every name is tried, four at a time, until
   * three nodes answered. Names are resolved anew in the background, and nodes at new addresses are joined, too.
   *
   * @param addresses `host`, `host:port`, `[v6]`, `[v6]:port` or a bare IPv6 address; without a port, the own one is meant.
   * @param options Ends the waiting; what was begun goes on.
   * @returns The names of the nodes that answered, in the order of the addresses; without the own one, which is no failure.
   * @throws {JoinError} When something was tried and nothing answered. The node runs on and keeps trying.
   * @throws {TypeError} When an address is none, or the gossip protocol's nodes own no keys: use {@link Node.start} then. Nothing was
   * tried.
   * @throws {DOMException} `InvalidStateError` when the node has left.
   * @throws {StoppedError} When the node is stopped, before or meanwhile.
   */
  async join(
    addresses: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly string[]> {
    const { keyValues, calls, joining, advertiseAddr } = this.#parts;
    const { requireMember, begin, keepOn } = this.#host;
    requireMember("join");
    keyValues.require("join by name");
    options.signal?.throwIfAborted();
    const given = joinAddresses(addresses, advertiseAddr);
    begin();
    try {
      return await calls.run("join", options, (scope) => joining.join(given, scope));
    } finally {
      keepOn();
    }
  }

  /**
   * Leaves the cluster: tells up to three of the others, who tell the rest. Afterwards the node writes and joins nothing any more, but
   * still answers, so that its goodbye spreads, until it is closed. May be repeated when it failed.
   *
   * @param options Ends the waiting, not the leaving.
   * @throws {LeaveError} When there are others, and none of them could be told. The node has left all the same.
   * @throws {TypeError} When the gossip protocol's nodes own no keys: use {@link Node.stop} then.
   * @throws {StoppedError} When the node is stopped, before or meanwhile.
   */
  async leave(options: CallOptions = {}): Promise<void> {
    this.#host.requireRunning("leave");
    this.#parts.keyValues.require("leave without stopping");
    options.signal?.throwIfAborted();
    this.#host.left();
    await leave(this.#parts, options);
  }
}
