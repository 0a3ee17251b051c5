/**
 * A member of a cluster.
 *
 * @module
 */
import { guardListeners } from "../kit/guard.ts";
import { NodeJournal } from "./status/journal.ts";
import { type NodePageOptions, nodePageRoutes } from "./status/routes.ts";
import type { Registry } from "../metrics/registry.ts";
import { metricsRoutes } from "../metrics/routes.ts";
import type { LocalWrite, NodeMetadata, NodeState } from "../gossip/scuttlebutt/mod.ts";
import type { Peer, PeerState } from "../shard/peer.ts";
import type { Sharder } from "../shard/sharder.ts";
import type { Hono } from "../transport/http2.ts";
import { begin, declare, end } from "./lifecycle/lifecycle.ts";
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
 * One member of an eventually consistent cluster: it knows who is alive and in which state, and who owns a key.
 *
 * The life of a node: create it, mount {@link Node.routes} in the server, {@link Node.start} it, declare it a participant with
 * {@link Node.changeState}, {@link Node.stop} it. While it runs, its timers keep the process alive.
 *
 * With `gossip: scuttlebutt()` nodes also own keys that reach all others: {@link Node.keys}, and the events of {@link NodeEventMap}.
 *
 * Identity is the name; the address may change from life to life. What the node says about others is what it last heard: two nodes
 * may disagree for a moment, so ownership is best effort, and no lock.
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
 * await node.start([]); // nobody to join: the first node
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
   * Creates a node at rest: nothing is sent, no timer runs, what arrives is refused.
   *
   * @throws {TypeError} When an option is missing, unknown, of the wrong kind, or contradicts another.
   * @throws {RangeError} When an option is outside its range. Every message names the option; nothing was started.
   */
  constructor(options: NodeOptions) {
    super();
    this.#options = resolveNodeOptions(options);
    this.#parts = nodeParts(this.#options, {
      silent: () => this.#phase === "stopping" || this.#phase === "stopped",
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
      keepOn: () => this.#keepOn(),
      left: () => void (this.#phase = "left"),
    });
  }

  /** The unique name. */
  get name(): string {
    return this.#options.name;
  }

  /** Where peers reach the node. */
  get advertiseAddr(): string {
    return this.#options.advertiseAddr;
  }

  /** The cluster's name. */
  get clusterName(): string {
    return this.#options.clusterName;
  }

  /** What the node declared last. A new node is a viewer. */
  get currentState(): PeerState {
    return this.#parts.core.state;
  }

  /** All members that the node believes in, sorted by name (bytewise), itself included. Frozen; a change makes a new list. */
  get peers(): readonly Peer[] {
    return this.#parts.view.peers;
  }

  /**
   * Who owns what, for the members as they are now. Immutable: keep it to look several keys up in one view. Computed when first read
   * after a change, so that changes nobody looks at cost nothing.
   */
  get sharder(): Sharder {
    return this.#parts.view.sharder;
  }

  /** Whether the node was admitted: it saw `minClusterSize` members once, or waited long enough. Losing members does not take it back. */
  get admitted(): boolean {
    return this.#parts.admission.admitted;
  }

  /** Resolves when the node is admitted; rejects with {@link StoppedError} when it is stopped before. Wait for it before taking work. */
  get ready(): Promise<void> {
    return this.#parts.admission.ready;
  }

  /** All numbers, now. */
  get stats(): NodeStats {
    return nodeStats(this.#parts, this.#options.transport);
  }

  /** What the node thinks right now, as plain data for a status page. */
  get health(): NodeHealth {
    return healthOf(this.#options, {
      generation: this.#parts.core.generation ?? this.#options.generation,
      phase: this.#phase,
      state: this.#parts.core.state,
      admitted: this.admitted,
      isolated: this.#parts.isolation.lasts,
      members: this.peers,
      healthScore: this.#parts.core.stats.healthScore,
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
      throw new TypeError("Cannot give routes as the node's transport has none");
    }
    return transport.routes();
  }

  /** `GET /metrics` with the node's metrics, for `app.route("/", node.metricsRoutes())` or a port of its own. */
  metricsRoutes(): Hono {
    return metricsRoutes(this.registry, { readFailed: this.#parts.reports.unread });
  }

  /**
   * A live page of members, their shares of the keys, and events from this call on, for `app.route("/cluster", node.page())`; the same as JSON
   * at `/status`. It shows addresses, and asks for no password. {@link Node.stop} ends the streams of open pages.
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
   * @throws {TypeError} When an option is unknown, or no function.
   * @throws {StoppedError} When the node is stopped.
   */
  page(options: NodePageOptions = {}): Hono {
    this.#requireRunning("make a page");
    return nodePageRoutes(this.#journal ??= new NodeJournal(this, this.#options.clock), options);
  }

  /** Where the node's metrics are registered. */
  get registry(): Registry {
    return this.#parts.metrics.registry;
  }

  /**
   * Starts the node, and joins the cluster through `addresses` and what the `discovery` finds. May be repeated, to join through others;
   * it need not be, as the node goes on looking for missing members by itself.
   *
   * At most `maxJoinPeers` addresses are joined at once, picked at random; others are tried only when none of those answers. The own
   * address is left out: all nodes may be given one list. Addresses that only the discovery found may all fail: the node is then alone,
   * and says so in the log.
   *
   * @param addresses `host:port` each; host names are resolved to all their addresses. `[]`: the node is the first one.
   * @param options Ends the waiting; the node stays started.
   * @throws {JoinError} When addresses were given, none the own one, and none, found ones included, could be joined. The node runs on and
   * keeps trying.
   * @throws {StoppedError} When the node is stopped, before or meanwhile.
   * @throws {TypeError} When an address is none. Nothing changed.
   */
  async start(addresses: readonly string[] = [], options: CallOptions = {}): Promise<void> {
    this.#requireMember("start the node");
    options.signal?.throwIfAborted();
    const given = checkJoinAddresses(addresses);
    this.#begin();
    try {
      await this.#parts.calls.run(
        "start the node",
        options,
        (scope) => this.#parts.joining.start(given, scope),
      );
    } finally {
      this.#keepOn();
    }
  }

  /**
   * Declares another state: viewer → participant → terminating, no step left out, none back. Resolves once the news was sent often
   * enough to spread, at once when the node is alone. Calls run one after the other. Before
   * {@link Node.start}, too: the node then gossips from here on.
   *
   * @param state The next state.
   * @param options Ends the waiting. The change itself, once begun, goes on.
   * @throws {StateTransitionError} When the rules forbid the step. Nothing changed.
   * @throws {StoppedError} When the node is stopped, before or meanwhile.
   * @throws {RangeError} When there is no such state.
   */
  async changeState(state: PeerState, options: CallOptions = {}): Promise<void> {
    const action = "change the state";
    this.#requireMember(action);
    options.signal?.throwIfAborted();
    checkState(state);
    const before = this.#turn;
    const change = this.#parts.calls.run(action, options, async (scope) => {
      await before;
      scope.throwIfAborted();
      await declare(this.#parts, state);
    });
    this.#turn = before.then(() => change).catch(() => {}); // giving up frees only one's own turn
    await change;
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
   * The keys that nodes own, with `gossip: scuttlebutt()`: {@link NodeKeys.set}, {@link NodeKeys.of}, {@link NodeKeys.watch}, and how such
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
   * Leaves the cluster and stops, for good: observers hear nothing more, the others are told (for at most 5 s), the transport closes.
   * Idempotent: all calls wait for the same end. Never rejects; what goes wrong on the way is logged.
   *
   * Go to `terminating` before, and let the work drain.
   *
   * @param options Ends the waiting for the news to spread, not the stop.
   */
  async stop(options: CallOptions = {}): Promise<void> {
    const { signal } = options;
    const hurry = () => this.#parts.goodbye.hurry();
    if (signal?.aborted) hurry();
    signal?.addEventListener("abort", hurry, { once: true });
    try {
      await this.#end(true);
    } finally {
      signal?.removeEventListener("abort", hurry);
    }
  }

  /**
   * The same as {@link Node.stop}, but where nodes own keys (`gossip: scuttlebutt()`) it says no goodbye, as Kite has it: the others
   * find the node down after a while, with its keys, unless {@link NodeKeys.leave} came before.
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
    if (this.#phase === "created") this.#phase = "started"; // whoever heard may have stopped it
  }

  #keepOn(): void {
    if (this.#phase === "started") this.#parts.joining.keepOn();
  }

  #end(sayGoodbye: boolean): Promise<void> {
    this.#stopping ??= (async () => {
      this.#phase = "stopping";
      this.#journal?.ended.abort();
      await end(this.#parts, sayGoodbye);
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
