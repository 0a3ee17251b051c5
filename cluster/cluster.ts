/**
 * A member of a cluster that shares out keys.
 *
 * @module
 */
import { Hono as App } from "hono";
import type { CallOptions } from "../kit/calls.ts";
import { TypedEventTarget } from "../kit/typed_event_target.ts";
import { watch } from "../kit/watch.ts";
import {
  partitionAt,
  type Partitioner,
  partitioner,
  type PartitionId,
} from "../coordination/placement/mod.ts";
import type { Hono } from "../transport/http2.ts";
import { drain, plannedMoves, rebalance, remove, served, transfer } from "./operations.ts";
import type { ApiOptions } from "./http/limits.ts";
import { backendOf } from "../coordination/coordination.ts";
import type { ClusterEventMap, Rebalance } from "./observe/event_map.ts";
import type { ClusterHealth } from "./observe/health.ts";
import { joinBy, type JoinOptions } from "./join.ts";
import type { Held } from "../coordination/leaderships.ts";
import {
  type ClusterOptions,
  configOf,
  type MemberOptions,
  memberOptions,
  profileOf,
  resolveOptions,
  restingMember,
} from "./options.ts";
import { type Setting, settingOf } from "./setting.ts";
import { type Store, storeOf } from "../store/store.ts";
import type { ClusterView, Member, Partition } from "../coordination/view.ts";
import { Lifecycle } from "./lifecycle.ts";

/**
 * One member of a cluster that shares out keys: each key lies in a partition, each partition has one leader and some replicas.
 *
 * Reads are synchronous and cost no network. `of` is a key (a text), or the number of a partition as `partition()` and hooks give it.
 *
 * @example Usage
 * ```ts
 * import { Cluster } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ listen: "127.0.0.1:0" }); // `seeds`: where the others are
 *
 * assertEquals(cluster.leader("user:42")?.name, cluster.self.name);
 * ```
 */
export class Cluster extends TypedEventTarget<ClusterEventMap> implements AsyncDisposable {
  readonly #life: Lifecycle;
  #partitioner: Partitioner | undefined;

  /**
   * A member at rest, for your own server: mount `routes()`, listen, then `start()`.
   *
   * @throws {TypeError} When an option is missing, unknown or of the wrong kind.
   * @throws {RangeError} When one is out of range.
   */
  constructor(options: ClusterOptions) {
    super();
    this.#life = new Lifecycle(this, resolveOptions(options));
  }

  /**
   * Opens a port for the members, with `api()` below `/cluster`, and starts. Without options: a cluster of one.
   *
   * @throws {Error} When another process has the port, and as `start()` does. Nothing is left open.
   */
  static join(options: JoinOptions = {}): Promise<Cluster> {
    return joinBy(options, (own, after) => {
      const cluster = new Cluster(own);
      cluster.#life.after = after;
      return cluster;
    });
  }

  /** This member. Before the start its `addr` is as you gave it. */
  get self(): Member {
    const { name = this.#life.addr } = this.#life.options;
    const known = this.members.find(({ self }) => self);
    if (known !== undefined) return known;
    return restingMember(this.#life.options, this.#life.place?.name ?? name, this.#life.addr);
  }

  /** All members, sorted by name, this one included. */
  get members(): readonly Member[] {
    return this.#view.members;
  }

  /** Grows with each change of members and partitions: equal numbers mean equal views. 0 before the start. */
  get version(): number {
    return this.#view.version;
  }

  /** All partitions; the index is the number. */
  get partitions(): readonly Partition[] {
    return this.#view.partitions;
  }

  /** Every option as it holds here, defaults included and secrets left out: for a log line. */
  get config(): Readonly<Record<string, unknown>> {
    const { self: { name, addr }, partitions } = this;
    const hash = this.#life.runtime?.state.hash || undefined;
    return configOf(this.#life.options, { name, addr, partitions: partitions.length, hash });
  }

  /** How the cluster is, as this member sees it: plain data, for a probe or a status page. */
  get health(): ClusterHealth {
    return this.#life.runtime?.health ??
      Object.freeze({ status: "critical", ready: false, reasons: ["was not started yet"] });
  }

  /** The partition of a key: the same on every member, for good. @throws {Error} Before the start, unless options say how many there are. */
  partition(key: string): PartitionId {
    return (this.#partitioner ?? this.#findPartitioner())(key);
  }

  /** Who leads; `undefined` for the moment in which nobody does. */
  leader(of: string | PartitionId): Member | undefined {
    return this.partitions[this.#numberOf(of)]?.leader;
  }

  /** Who holds a whole copy, the leader first. */
  replicas(of: string | PartitionId): readonly Member[] {
    return this.partitions[this.#numberOf(of)]?.replicas ?? [];
  }

  /** Whether this member leads now. At no time do two members say yes, except with `gossip()`. Ask again after each `await`. */
  isLeader(of: string | PartitionId): boolean {
    return this.leadership(of) !== undefined;
  }

  /** Whether this member holds a whole copy. */
  isReplica(of: string | PartitionId): boolean {
    return this.replicas(of).some(({ self }) => self);
  }

  /** The own leadership, for work that takes long or reaches other systems; `undefined` when this member does not lead. */
  leadership(of: string | PartitionId): Held | undefined {
    return this.#life.runtime?.leaderships.of(this.#numberOf(of));
  }

  /** Members and partitions as they are now, then the latest after each change. Who is slow skips what was in between. */
  watch(options: CallOptions = {}): AsyncIterableIterator<ClusterView> {
    const { watchers } = this.#life.running("watch");
    return watch({
      current: () => this.#view,
      subscribe: (change, end) => watchers.subscribe(change, end),
    }, options);
  }

  /** What members say to each other: `app.route("/", cluster.routes())`, before all middleware, on a server that speaks HTTP/2. */
  routes(): Hono {
    return this.#life.transport?.routes() ?? new App();
  }

  /**
   * Members, partitions and health as JSON, for tools and clients: `app.route("/cluster", cluster.api())`. It shows addresses. Requests that
   * change something need `authorization: Bearer` with the cluster's `secret`; without a secret all are refused.
   */
  api(options: ApiOptions = {}): Hono {
    return this.#life.http.api(options);
  }

  /** `GET /metrics` for Prometheus. */
  metricsRoutes(): Hono {
    return this.#life.http.metricsRoutes();
  }

  /**
   * Has the leader of a key answer a request that came here: at its service `http`, or else at its `addr`. While the leader changes it waits, up
   * to 10 s, then answers 503. A request is passed on once, so it cannot run in circles. 502: it may have been carried out.
   */
  forward(of: string | PartitionId, request: Request): Promise<Response> {
    return this.#life.http.forward(of, request);
  }

  /** Entries of one kind, shared out over the members. The same name gives the same entries on every member. Not with `gossip()`. */
  store<V>(name: string): Store<V> {
    this.#life.assertAgrees("use a store");
    return storeOf<V>(name, {
      runtime: (action) => this.#life.running(action),
      partition: (key) => this.partition(key),
      waiting: (promise) => this.#life.waiting(promise),
    });
  }

  /**
   * A small value that is replicated to every member, such as a feature flag. Not with `gossip()`.
   *
   * @example Usage
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { assertEquals } from "@std/assert";
   *
   * await using cluster = await Cluster.join({ coordination: memory() });
   * const limit = cluster.setting<number>("limit");
   * await limit.update((old = 10) => old + 1);
   * assertEquals(limit.value, 11);
   * ```
   */
  setting<V>(name: string): Setting<V> {
    this.#life.assertAgrees("use a setting");
    return settingOf<V>(
      name,
      (action) => this.#life.running(action),
      (promise) => this.#life.waiting(promise),
    );
  }

  /** The names of all settings that have a value, sorted. */
  get settings(): readonly string[] {
    return Object.freeze((this.#life.runtime?.state.settings ?? []).map(({ name }) => name));
  }

  /**
   * Starts, and resolves when this member can serve. Silent seeds are tried again until `signal` aborts; the log says who is missing.
   *
   * @param seeds `host:port` each; all members may have one list. Default: `CLUSTER_SEEDS`, with commas; without it the member is the first.
   * @throws {ClusterError} When the others refuse: `nameTaken`, `otherSettings`.
   * @throws {TypeError} When a seed is no address.
   */
  start(seeds?: readonly string[], options: CallOptions = {}): Promise<void> {
    return this.#life.start(seeds, options);
  }

  /**
   * Hands on what it leads, makes sure that nothing is lost with this process, and closes, all within `drainTimeoutMs`. Call it on SIGTERM.
   * Idempotent.
   */
  close(options: CallOptions = {}): Promise<void> {
    return this.#life.end(!backendOf(this.#life.options.coordination)!.durable, options);
  }

  /** Moves all that this member holds to others, leaves for good, and closes. */
  leave(options: CallOptions = {}): Promise<void> {
    return this.#life.end(true, options);
  }

  /** The same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Changes what this member says of itself; what is not named stays. @throws {TypeError | RangeError} As the constructor does. */
  async updateSelf(changes: MemberOptions, { signal }: CallOptions = {}): Promise<void> {
    const runtime = this.#life.running("change this member");
    const member = memberOptions({ ...this.#life.options.member, ...changes });
    const { weight, zone, services, metadata } = profileOf(
      { ...this.#life.options, member },
      this.#life.addr,
      false,
    );
    this.#life.options = { ...this.#life.options, member };
    await this.#life.waiting(runtime.propose({
      type: "update",
      name: this.self.name,
      // A weight that is not named may be that of a drain.
      profile: {
        services,
        metadata,
        ...(changes.weight !== undefined && { weight }),
        ...(zone !== undefined && { zone }),
      },
    }, signal));
  }

  /** Sets a member's `weight` to 0, and resolves when it holds nothing and can be stopped. Its next start sets the weight again. */
  async drain(member: string, { signal }: CallOptions = {}): Promise<void> {
    if (member !== this.self.name) this.#life.assertAgrees("drain another member");
    await this.#life.waiting(drain(this.#life.running("drain a member"), member, signal));
  }

  /** Takes out a member that is dead for good, without waiting for `evictAfterMs`. @throws {ClusterError} `alive`, `gone` */
  async remove(member: string, { signal }: CallOptions = {}): Promise<void> {
    this.#life.assertAgrees("remove a member");
    await this.#life.waiting(remove(this.#life.running("remove a member"), member, signal));
  }

  /** Has another replica lead. @throws {ClusterError} `notReplica` */
  async transferLeadership(
    of: string | PartitionId,
    to: string,
    { signal }: CallOptions = {},
  ): Promise<void> {
    this.#life.assertAgrees("choose a leader");
    const runtime = this.#life.running("hand on a leadership");
    await this.#life.waiting(transfer(runtime, { partition: this.#numberOf(of), to }, signal));
  }

  /** Spreads partitions evenly now; happens by itself. `dryRun`: only tells what would move. */
  async rebalance(
    { dryRun = false, signal }: CallOptions & { readonly dryRun?: boolean } = {},
  ): Promise<Rebalance> {
    const runtime = this.#life.running("rebalance");
    // Who decides alone moves everything at once: nothing waits.
    if (!this.#life.agrees) return Object.freeze({ moves: Object.freeze([]), durationMs: 0 });
    if (dryRun) return Object.freeze({ moves: plannedMoves(runtime), durationMs: 0 });
    return await this.#life.waiting(rebalance(runtime, signal));
  }

  /** Moves nothing for so long, except to repair. 0 ends a pause. 0 to 86,400,000 ms. */
  async pauseRebalancing(forMs: number, { signal }: CallOptions = {}): Promise<void> {
    if (!(forMs >= 0 && forMs <= 86_400_000)) {
      throw new RangeError(
        `Cannot pause as 'forMs' must be from 0 to 86,400,000: current value is ${forMs}`,
      );
    }
    this.#life.assertAgrees("pause rebalancing");
    await this.#life.waiting(
      this.#life.running("pause").propose({ type: "pause", forMs, atMs: 0 }, signal),
    );
  }

  /**
   * When most members, or seeds, are gone for good: goes on, or begins, with those that are left. What only the others had is lost. Call it on one
   * member, that with the newest state, while `start()` waits or after a majority was lost; never while the others may come back by themselves.
   */
  async recover({ signal }: CallOptions = {}): Promise<void> {
    const runtime = this.#life.running("recover");
    await this.#life.waiting(runtime.strategy.recover());
    await this.#life.waiting(served(runtime, signal));
  }

  get #view(): ClusterView {
    return this.#life.runtime?.view ?? EMPTY;
  }

  #numberOf(of: string | PartitionId): number {
    if (typeof of === "string") return this.partition(of);
    return partitionAt(of, this.partitions.length || (this.#life.options.partitions ?? 4_096));
  }

  #findPartitioner(): Partitioner {
    const { state } = this.#life.runtime?.seen ?? {};
    const count = state?.partitions.length || this.#life.options.partitions;
    if (count === undefined) {
      throw new Error(
        "Cannot find a partition as the member must be started first, or 'partitions' be given",
      );
    }
    const hash = state?.hash || this.#life.options.hash || "xxh64";
    const found = partitioner(count, hash as "xxh64");
    if (state?.hash) this.#partitioner = found; // for good only what the cluster has
    return found;
  }
}

const EMPTY: ClusterView = Object.freeze({
  version: 0,
  members: Object.freeze([]),
  partitions: Object.freeze([]),
});
