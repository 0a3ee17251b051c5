/**
 * A member of a cluster.
 *
 * @module
 */
import { nativeRoutes } from "../transport/server/native_routes.ts";
import { assertKnownIfRecord, assertNoOptions } from "../kit/pure/arguments.ts";
import { guardListeners } from "../kit/guard.ts";
import { NodeJournal } from "./status/journal.ts";
import { type NodePageOptions, nodePageRoutes } from "./status/routes.ts";
import type { Registry } from "../metrics/registry.ts";
import { metricsRoutes } from "../metrics/routes.ts";
import type { LocalWrite, NodeMetadata, NodeState } from "../gossip/scuttlebutt/mod.ts";
import type { Peer, PeerState, Tags } from "../shard/peer.ts";
import type { TagsInit } from "../gossip/tags.ts";
import type { Sharder } from "../shard/sharder.ts";
import type { Hono } from "../transport/http2.ts";
import { begin, declare, end, resolveAddress, setTags } from "./lifecycle/lifecycle.ts";
import { nodeParts } from "./_node_parts.ts";
import type { NodeParts } from "./_node_parts.ts";
import { checkJoinAddresses } from "./lifecycle/addresses.ts";
import type { CallOptions } from "../kit/calls.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import { TypedEventTarget } from "../kit/typed_event_target.ts";
import type { NodeEventMap } from "./view/events.ts";
import { healthOf, type NodeHealth } from "./status/health.ts";
import { NodeKeys } from "./node_keys.ts";
import type { Observer } from "./view/observers.ts";
import { checkState, resolveNodeOptions } from "./options.ts";
import type { NodeOptions, ResolvedNodeOptions } from "./options.ts";
import { type NodeStats, nodeStats } from "./status/stats.ts";

/**
 * A member of an eventually consistent cluster. It tracks the live nodes, their states and key
 * ownership.
 *
 * Create the node, mount {@link Node.routes} in the server, {@link Node.start} it, make it a
 * participant with {@link Node.changeState}, and finally {@link Node.stop} it. While it runs, its
 * timers keep the process alive.
 *
 * With `gossip: scuttlebutt()`, each node also owns keys that replicate to all others: see
 * {@link Node.keys} and {@link NodeEventMap}.
 *
 * A node is identified by its name; its address may change across restarts. Two nodes' views may
 * briefly differ, so ownership is best effort and is not a lock.
 *
 * @example Usage
 * ```ts
 * import { Node } from "@ck/cluster/membership";
 * import { memoryNetwork } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * const network = memoryNetwork();
 * const node = new Node({
 *   name: "a",
 *   advertiseAddr: "10.0.0.1:8080",
 *   clusterName: "example",
 *   transport: network.transport("10.0.0.1:8080"), // without it: HTTP, see `routes`
 * });
 * await node.start([]); // the first node has no seeds
 * await node.changeState("participant");
 *
 * assertEquals(node.sharder.lookup("user:42", 1, "readWrite").map((peer) => peer.name), ["a"]);
 * await node.stop();
 * ```
 */
export class Node extends TypedEventTarget<NodeEventMap> implements AsyncDisposable {
  readonly #options: ResolvedNodeOptions;
  readonly #parts: NodeParts;
  readonly #keys: NodeKeys;
  #phase: NodeHealth["phase"] = "created";
  #turn: Promise<void> = Promise.resolve();
  #journal: NodeJournal | undefined;
  #stopping: Promise<void> | undefined;

  /**
   * Creates an idle node. Until started, it sends nothing, runs no timers and rejects incoming
   * traffic.
   *
   * @throws {TypeError} When an option is missing, unknown, of the wrong kind, or contradicts another.
   * @throws {RangeError} When an option is outside its range. Every message names the option; nothing was started.
   */
  constructor(options: NodeOptions) {
    super();
    this.#options = resolveNodeOptions(options);
    this.#parts = nodeParts(this.#options, {
      isStopping: () => this.#phase === "stopping" || this.#phase === "stopped",
      dispatch: (event) => void this.dispatchEvent(event),
    });
    guardListeners(
      this,
      (error, type) => this.#parts.reports.error("error", `a listener of '${type}' failed`, error),
    );
    this.#keys = new NodeKeys(this.#parts, {
      requireRunning: (action) => this.#requireRunning(action),
      requireMember: (action) => this.#requireMember(action),
      begin: () => this.#begin(),
      startRejoin: () => this.#startRejoin(),
      left: () => void (this.#phase = "left"),
    });
  }

  /** The unique name. */
  get name(): string {
    return this.#options.name;
  }

  /** The address at which peers reach this node. A host name is replaced by its IP address when the node starts. */
  get advertiseAddr(): string {
    return this.#parts.address.value;
  }

  /** The cluster's name. */
  get clusterName(): string {
    return this.#options.clusterName;
  }

  /** The node's current state. A new node is a viewer. */
  get currentState(): PeerState {
    return this.#parts.core.current.state;
  }

  /** This node's tags. Frozen. */
  get tags(): Tags {
    return this.#parts.core.tags;
  }

  /**
   * The live members in this node's view, including itself, sorted bytewise by name. Frozen; each
   * change creates a new list.
   */
  get peers(): readonly Peer[] {
    return this.#parts.view.peers;
  }

  /**
   * Key ownership for the current view. It is immutable, so keep it to look up several keys in one
   * view. Computed lazily after each change.
   */
  get sharder(): Sharder {
    return this.#parts.view.sharder;
  }

  /**
   * Whether the node has seen `minClusterSize` members or `waitTimeoutMs` has elapsed. Stays `true`
   * if members are lost later.
   */
  get admitted(): boolean {
    return this.#parts.admission.admitted;
  }

  /** Resolves when the node is admitted; rejects with {@link StoppedError} when it is stopped before. Wait for it before taking work. */
  get ready(): Promise<void> {
    return this.#parts.admission.ready;
  }

  /** A snapshot of the node's counters and gauges. */
  get stats(): NodeStats {
    return nodeStats(this.#parts, this.#options.transport);
  }

  /** A snapshot of the node's health, as plain data for a status page. */
  get health(): NodeHealth {
    return healthOf(this.#options, {
      addr: this.advertiseAddr,
      generation: this.#parts.core.current.generation ?? this.#options.generation,
      phase: this.#phase,
      state: this.#parts.core.current.state,
      admitted: this.admitted,
      isolated: this.#parts.isolation.isIsolated,
      members: this.peers,
      sharderMismatches: this.#parts.sharders.mismatches,
      hasLostName: this.#parts.core.current.stats.hasLostName ?? false,
      healthScore: this.#parts.core.current.stats.healthScore,
      discovery: this.#parts.joining.health,
      lastError: this.#parts.reports.lastError,
    });
  }

  /**
   * The routes that peers talk to, for `app.route("/", node.routes())` before all middleware.
   *
   * @throws {TypeError} When the transport is one without routes.
   */
  routes(): Hono {
    const { transport } = this.#options;
    if (transport.routes === undefined) {
      throw new TypeError("Cannot create routes as the node's transport has none");
    }
    return transport.routes();
  }

  /** `GET /metrics` with the node's metrics, for `app.route("/", node.metricsRoutes())` or a port of its own. */
  metricsRoutes(): Hono {
    assertNoOptions("create the routes of a node's metrics", arguments[0]);
    return nativeRoutes(
      metricsRoutes(this.registry, { readFailed: this.#parts.reports.metricFailed }),
    );
  }

  /**
   * Returns a dashboard of members, their key shares and the events since this call, for
   * `app.route("/cluster", node.page())`. `/status` serves the same data as JSON. It shows
   * addresses and has no authentication. {@link Node.stop} ends the streams of open dashboards.
   *
   * @example Usage
   * ```ts
   * import { Node } from "@ck/cluster/membership";
   * import { assertEquals } from "@std/assert";
   *
   * await using node = new Node({ name: "a", advertiseAddr: "127.0.0.1:8080", clusterName: "shop" });
   * const response = await node.page().request("/status");
   *
   * assertEquals((await response.json()).members[0].name, "a");
   * ```
   *
   * @throws {TypeError} When an option is unknown or not a function.
   * @throws {StoppedError} When the node is stopped.
   */
  page(options: NodePageOptions = {}): Hono {
    this.#requireRunning("create a dashboard");
    return nativeRoutes(
      nodePageRoutes(this.#journal ??= new NodeJournal(this, this.#options.clock), options),
    );
  }

  /** The registry that holds the node's metrics. */
  get registry(): Registry {
    return this.#parts.metrics.registry;
  }

  /**
   * Starts the node and joins the cluster through `addresses` and the results of `discovery`. It
   * can be called again with other seeds, but the node also rejoins missing members in the
   * background.
   *
   * Up to `maxJoinPeers` random addresses are tried at once, and the rest only if none responds.
   * The node skips its own address, so all nodes can share one seed list. If there are only
   * discovered addresses and all fail, the node starts alone and logs a warning.
   *
   * @param addresses `host:port` each; host names are resolved to all their addresses. `[]`: the node is the first one.
   * @param options The signal cancels the wait; the node stays started.
   * @throws {JoinError} When `addresses` is not empty, excludes this node, and no given or discovered
   * address could be joined. The node keeps running and retrying.
   * @throws {StoppedError} When the node is stopped before or during the call.
   * @throws {Error} When a host name in `advertiseAddr` does not resolve. The node has not started.
   * @throws {TypeError} When an address is invalid, or the node lacks a `secret` beyond loopback. The call has no effect.
   */
  async start(addresses: readonly string[] = [], options: CallOptions = {}): Promise<void> {
    assertKnownIfRecord("start the node", options, ["signal"]);
    this.#requireMember("start the node");
    options.signal?.throwIfAborted();
    const given = checkJoinAddresses(addresses);
    if (!this.#parts.address.isResolved) {
      await resolveAddress(this.#parts, "start the node", options);
      this.#requireMember("start the node");
    }
    this.#begin();
    try {
      await this.#parts.calls.run(
        "start the node",
        options,
        (scope) => this.#parts.joining.start(given, scope),
      );
    } finally {
      this.#startRejoin();
    }
  }

  /**
   * Moves to the next state: viewer → participant → terminating. Resolves once the update has been
   * retransmitted enough to spread, or immediately if the node is alone. Calls are serialized. A
   * call before {@link Node.start} starts gossip.
   *
   * @param state The next state.
   * @param options The signal cancels the wait, but not a change in progress.
   * @throws {StateTransitionError} When the transition is illegal. Nothing changed.
   * @throws {Error} With `scuttlebutt()`, when no live peer confirms it within `3 · suspicionThreshold` rounds, which is 30 s by default. The state has changed, and still spreads.
   * @throws {StoppedError} When the node is stopped, before or during the call.
   * @throws {RangeError} When there is no such state.
   */
  async changeState(state: PeerState, options: CallOptions = {}): Promise<void> {
    assertKnownIfRecord("change the state", options, ["signal"]);
    const action = "change the state";
    this.#requireMember(action);
    options.signal?.throwIfAborted();
    checkState(state);
    const before = this.#turn;
    const change = this.#parts.calls.run(action, options, async (scope) => {
      await before;
      if (!this.#parts.address.isResolved) await this.#parts.address.resolve(action, scope);
      scope.throwIfAborted();
      await declare(this.#parts, state);
    });
    this.#turn = before.then(() => change).catch(() => {}); // a cancelled call must not let later ones overtake
    await change;
  }

  /**
   * Replaces all of this node's tags, also before it starts. They appear in {@link Node.peers} at
   * once, and reach the other nodes by gossip. A tag whose value is `undefined` is omitted.
   *
   * @example Usage
   * ```ts
   * import { Node } from "@ck/cluster/membership";
   * import { assertEquals } from "@std/assert";
   *
   * const tags = { role: "ingester", canary: "yes" };
   * await using node = new Node({ name: "a", advertiseAddr: "127.0.0.1:8080", clusterName: "shop", tags });
   * node.setTags({ ...node.tags, version: "1.4.2", canary: undefined });
   *
   * assertEquals(node.peers[0]!.tags, { role: "ingester", version: "1.4.2" });
   * ```
   *
   * @throws {RangeError} When they exceed 512 bytes as JSON, or hold an invalid weight for
   * `shardByTags`. Nothing changed, in all cases.
   * @throws {TypeError} When a value is not a string, or the gossip protocol carries no tags.
   * @throws {StoppedError} When the node is stopped.
   */
  setTags(tags: TagsInit): void {
    this.#requireMember("set the tags");
    setTags(this.#parts, this.#options, tags);
  }

  /**
   * Calls `observer` with the whole peer list after every change, {@link Node.sharder} being up to date. An unchanged list is not
   * repeated. A slow asynchronous observer misses lists in between, never the latest. Ends when the observer returns `false`, when the
   * returned function is called, and when the node is stopped.
   */
  observe(observer: Observer): () => void {
    return this.#parts.view.observe(observer);
  }

  /**
   * Iterates over the peer list: the current one, then the latest after each change. Slow consumers skip lists in between. Ends, without
   * an error, when the signal aborts or the node is stopped.
   */
  watch(options: CallOptions = {}): AsyncIterableIterator<readonly Peer[]> {
    return this.#parts.view.watch(options);
  }

  /**
   * The keys that nodes own, with `gossip: scuttlebutt()`: {@link NodeKeys.set}, {@link NodeKeys.get}, {@link NodeKeys.watch}, and how such
   * a node joins by name and leaves without stopping.
   */
  get keys(): NodeKeys {
    return this.#keys;
  }

  /** The older name of {@link NodeKeys.set}. */
  upsertLocal(key: string, value: string): LocalWrite {
    return this.#keys.set(key, value);
  }

  /** The older name of {@link NodeKeys.delete}. */
  deleteLocal(key: string): LocalWrite {
    return this.#keys.delete(key);
  }

  /** The older name of {@link NodeKeys.own}. */
  get localNode(): NodeState {
    return this.#keys.own;
  }

  /** The older name of {@link NodeKeys.of}. */
  node(id: string): NodeState | undefined {
    return this.#keys.of(id);
  }

  /** The older name of {@link NodeKeys.nodes}. */
  nodes(): readonly NodeMetadata[] {
    return this.#keys.nodes();
  }

  /** The older name of {@link NodeKeys.watch}. */
  watchNodes(options: CallOptions = {}): AsyncIterableIterator<readonly NodeState[]> {
    return this.#keys.watch(options);
  }

  /** The older name of {@link NodeKeys.join}. */
  join(addresses: readonly string[], options: CallOptions = {}): Promise<readonly string[]> {
    return this.#keys.join(addresses, options);
  }

  /** The older name of {@link NodeKeys.leave}. */
  leave(options: CallOptions = {}): Promise<void> {
    return this.#keys.leave(options);
  }

  /**
   * Leaves the cluster and stops permanently: removes observers, broadcasts a leave message (for up
   * to 5 s by default) and closes the transport. Idempotent: all calls await the same shutdown.
   * Never rejects; errors are logged.
   *
   * Change to `terminating` and drain work first.
   *
   * @param options The signal cancels the wait for the leave broadcast; the node still stops.
   */
  async stop(options: CallOptions = {}): Promise<void> {
    assertKnownIfRecord("stop the node", options, ["signal"]);
    const { signal } = options;
    const cancelWait = () => this.#parts.leaveBroadcast.cancelWait();
    if (signal?.aborted) cancelWait();
    signal?.addEventListener("abort", cancelWait, { once: true });
    try {
      await this.#end(true);
    } finally {
      signal?.removeEventListener("abort", cancelWait);
    }
  }

  /**
   * Like {@link Node.stop}, except that with `gossip: scuttlebutt()` it sends no leave message, as
   * in Kite. Unless {@link NodeKeys.leave} was called, peers eventually mark the node down and
   * still list its keys.
   */
  close(): Promise<void> {
    return this.#end(this.#parts.keyValues.core === undefined);
  }

  /** The same as {@link Node.stop}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #begin(): void {
    if (this.#phase !== "created") return;
    begin(this.#parts, this.#options);
    if (this.#phase === "created") this.#phase = "started"; // a listener may have stopped the node
  }

  #startRejoin(): void {
    if (this.#phase === "started") this.#parts.joining.startRejoin();
  }

  #end(sendLeave: boolean): Promise<void> {
    this.#stopping ??= (async () => {
      this.#phase = "stopping";
      this.#journal?.ended.abort();
      await end(this.#parts, sendLeave);
      this.#phase = "stopped";
      this.#parts.reports.log("info", "the node stopped");
    })();
    return this.#stopping;
  }

  #requireMember(action: string): void {
    this.#requireRunning(action);
    if (this.#phase !== "left") return;
    throw new DOMException(`Cannot ${action} as the node has left`, "InvalidStateError");
  }

  #requireRunning(action: string): void {
    if (this.#phase === "stopping" || this.#phase === "stopped") throw new StoppedError(action);
  }
}
