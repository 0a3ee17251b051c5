/**
 * `node.keys`: per-node keys, and the join and leave operations of protocols that carry them.
 *
 * @module
 */
import type { LocalWrite, NodeMetadata, NodeState } from "../gossip/scuttlebutt/mod.ts";
import type { CallOptions } from "../kit/calls.ts";
import { leave, resolveAddress } from "./lifecycle/lifecycle.ts";
import type { NodeParts } from "./_node_parts.ts";
import { joinAddresses } from "./lifecycle/addresses.ts";

/** The lifecycle hooks that {@link NodeKeys} needs from its node. */
export interface NodeKeysHost {
  /** @throws {StoppedError} When the node is stopped. */
  readonly requireRunning: (action: string) => void;
  /** @throws {DOMException} `InvalidStateError` when the node has left; {@link StoppedError} when it is stopped. */
  readonly requireMember: (action: string) => void;
  /** Starts the node unless it is started. */
  readonly begin: () => void;
  /** Starts the rejoin loop, unless the node has left or stopped. */
  readonly startRejoin: () => void;
  /** Marks the node as having left. */
  readonly left: () => void;
}

/**
 * Per-node keys. Each node writes its own, and gossip replicates them to all others. With a
 * protocol that has no keys (`swim()`), every method throws a `TypeError`.
 *
 * @example Usage
 * ```ts
 * import { scuttlebutt } from "@ck/cluster/gossip/scuttlebutt";
 * import { Node } from "@ck/cluster/membership";
 * import { memoryNetwork } from "@ck/cluster/transport";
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
 * assertEquals(node.keys.get("a", "version"), "1.4.2");
 * await node.stop();
 * ```
 */
export class NodeKeys {
  readonly #parts: NodeParts;
  readonly #host: NodeKeysHost;

  /** Internal: use `node.keys`. */
  constructor(parts: NodeParts, host: NodeKeysHost) {
    this.#parts = parts;
    this.#host = host;
  }

  /**
   * Sets a local key, which peers receive in the next gossip rounds. Setting the same value has no
   * effect. May be called before the node starts. A value larger than the protocol's
   * `warnValueBytes` (4 KiB) logs a warning.
   *
   * @throws {RangeError} When the key has more than 255 bytes or begins with `_internal:`, the value has more than `maxValueBytes`
   * (64 KiB), or the node would have too many keys or bytes. Nothing changed, in all cases.
   * @throws {TypeError} When key or value is not a string of well-formed Unicode, or the gossip protocol's nodes own no keys.
   * @throws {DOMException} `InvalidStateError` when the node has left.
   * @throws {StoppedError} When the node is stopped.
   */
  set(key: string, value: string): LocalWrite {
    this.#host.requireRunning("upsert a key");
    return this.#parts.keyValues.upsert(key, value);
  }

  /** Deletes a local key, if present. @throws The same key errors as {@link NodeKeys.set}. */
  delete(key: string): LocalWrite {
    this.#host.requireRunning("delete a key");
    return this.#parts.keyValues.delete(key);
  }

  /** The node itself, with its keys. Frozen. @throws {TypeError} When the gossip protocol's nodes own no keys. */
  get own(): NodeState {
    return this.#parts.keyValues.require("read the local keys").localNode;
  }

  /**
   * Returns the locally known value of one key of a node, in constant time. It is `undefined` if
   * the node or the key is unknown, or the key was deleted. A node that is down or has left keeps
   * its keys until it expires.
   *
   * @param name The name of the node, which may be this one.
   * @throws {TypeError} When an argument is not a string, or the gossip protocol's nodes own no keys.
   */
  get(name: string, key: string): string | undefined {
    return this.#parts.keyValues.get(name, key);
  }

  /**
   * Returns the locally known state and keys of a node, or `undefined` if it is unknown. Frozen.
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
   * Iterates over all nodes and their keys: the current state, then the latest after each change.
   * Slow consumers skip intermediate states; {@link NodeEventMap} has events for individual
   * changes. Ends without an error when the signal aborts or the node stops.
   *
   * @throws {TypeError} When the gossip protocol's nodes own no keys.
   */
  watch(options: CallOptions = {}): AsyncIterableIterator<readonly NodeState[]> {
    return this.#parts.keyValues.watch(options);
  }

  /**
   * Joins through `addresses`, starting the node if necessary. Tries the resolved addresses four at
   * a time until three nodes respond. Host names are re-resolved in the background, and new
   * addresses are joined too.
   *
   * @param addresses `host`, `host:port`, `[v6]`, `[v6]:port` or a bare IPv6 address. The port
   * defaults to this node's.
   * @param options The signal cancels the wait, but not joins in progress.
   * @returns The names of the nodes that responded, in address order. This node is skipped.
   * @throws {JoinError} When every attempt failed. The node keeps running and retrying.
   * @throws {TypeError} Before any attempt, when an address is invalid or the gossip protocol has no
   * keys (use {@link Node.start} instead).
   * @throws {Error} When a host name in `advertiseAddr` does not resolve. The node has not started.
   * @throws {DOMException} `InvalidStateError` when the node has left.
   * @throws {StoppedError} When the node is stopped, before or during the call.
   */
  async join(
    addresses: readonly string[],
    options: CallOptions = {},
  ): Promise<readonly string[]> {
    const { keyValues, calls, joining, address } = this.#parts;
    const { requireMember, begin, startRejoin } = this.#host;
    requireMember("join");
    keyValues.require("join by name");
    options.signal?.throwIfAborted();
    const given = joinAddresses(addresses, address.value);
    if (!address.isResolved) {
      await resolveAddress(this.#parts, "join", options);
      requireMember("join");
    }
    begin();
    try {
      return await calls.run("join", options, (scope) => joining.join(given, scope));
    } finally {
      startRejoin();
    }
  }

  /**
   * Leaves the cluster by notifying up to three peers, which gossip it to the rest. The node can no
   * longer write or join, but responds until it is closed so that the leave message spreads. May be
   * retried after a failure.
   *
   * @param options The signal cancels the wait; the node still leaves.
   * @throws {LeaveError} When there are peers and none could be notified. The node has still left.
   * @throws {TypeError} When the gossip protocol's nodes own no keys: use {@link Node.stop} then.
   * @throws {StoppedError} When the node is stopped, before or during the call.
   */
  async leave(options: CallOptions = {}): Promise<void> {
    this.#host.requireRunning("leave");
    this.#parts.keyValues.require("leave without stopping");
    options.signal?.throwIfAborted();
    if (!this.#parts.address.isResolved) {
      await resolveAddress(this.#parts, "leave", options);
      this.#host.requireRunning("leave");
    }
    this.#host.left();
    await leave(this.#parts, options);
  }
}
