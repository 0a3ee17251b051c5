/**
 * The public facade of a cluster member.
 *
 * @module
 */
import { nativeRoutes } from "../transport/server/native_routes.ts";
import { Hono as App } from "hono";
import type { CallOptions } from "../kit/calls.ts";
import { TypedEventTarget } from "../kit/typed_event_target.ts";
import { watch } from "../kit/watch.ts";
import {
  partitionAt,
  type Partitioner,
  partitioner,
  type PartitionId,
} from "./coordination/placement/mod.ts";
import type { Hono } from "../transport/http2.ts";
import { awaitLeaders, drain, plannedMoves, rebalance, remove, transfer } from "./operations.ts";
import type { BackupOptions } from "./member/backup/types.ts";
import type { CloseOptions } from "./member/shutdown/request_drain.ts";
import type { ApiOptions, ReadAccessOptions } from "./http/limits.ts";
import { assertConsensus, backendOf } from "./coordination/coordination.ts";
import type { ClusterEventMap, Rebalance } from "./member/monitoring/event_map.ts";
import { type ClusterHealth, criticalHealth } from "./member/monitoring/health.ts";
import { assertJoinOptions, type JoinOptions, listenAndJoin } from "./join.ts";
import type { Held } from "./coordination/leaderships.ts";
import { type ClusterOptions, loggerOf, resolveOptions } from "./options.ts";
import {
  configOf,
  type MemberOptions,
  profileOf,
  unstartedMember,
} from "./member/resolved_options.ts";
import { memberOptions } from "./start/options/option_checks.ts";
import { startStep } from "./start/start_step.ts";
import { type Setting, settingOf } from "./setting.ts";
import { STORE_METHODS, storeOf } from "./store/store.ts";
import type { Store, StoreOptions } from "./store/types.ts";
import { announceClosing } from "./member/closing.ts";
import { computingDuringStart } from "./member/handles/early_cache.ts";
import { internalsOf } from "./member/internals.ts";
import type { ClusterView, Member, Partition } from "./coordination/view.ts";
import { LocalLifecycle } from "./local_lifecycle.ts";
import {
  assertKnownIfRecord,
  assertNoOptions,
  assertRange,
  assertString,
  signalOf,
} from "../kit/pure/arguments.ts";
import { ADMIN } from "./member/admin_endpoint.ts";
import { backupStream, progressOf, restoreStream } from "./member/backup/streams.ts";
import {
  CREATE_LIFECYCLE,
  type CreateLifecycle,
  type MemberLifecycle,
} from "./member_lifecycle.ts";
import { loadModule } from "../kit/load_module.ts";

/**
 * One member of a cluster. Each key belongs to a partition, and each partition has one leader and several
 * replicas.
 *
 * Reads are synchronous and local. `of` is a key (a string) or a partition ID, as `partition()` and hooks
 * provide it.
 *
 * @example Usage
 * ```ts
 * import { Cluster } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ listen: "127.0.0.1:0" }); // `seeds`: the addresses of other members
 *
 * assertEquals(cluster.leader("user:42")?.name, cluster.self.name);
 * ```
 */
export class Cluster extends TypedEventTarget<ClusterEventMap> implements AsyncDisposable {
  readonly #lifecycle: MemberLifecycle;
  #partitioner: Partitioner | undefined;

  /**
   * Creates an unstarted member for your own server: mount `routes()`, listen, then call `start()`.
   *
   * @throws {TypeError} When an option is missing, unknown or of the wrong type.
   * @throws {RangeError} When one is out of range.
   */
  constructor(options: ClusterOptions) {
    super();
    const resolved = resolveOptions(options);
    const create = (options as { [CREATE_LIFECYCLE]?: CreateLifecycle })[CREATE_LIFECYCLE];
    this.#lifecycle = create?.(this, resolved) ?? new LocalLifecycle(this, resolved);
  }

  /**
   * Listens on a port, mounts `api()` under `/cluster`, and starts a member. With no address, seeds, discovery or
   * `dir`, it takes the next free port and joins the other copies of this program on this machine.
   *
   * @throws {Error} When the port is in use, when a sandboxed processor of BullMQ would bootstrap a cluster,
   * and as `start()` does. Nothing is left open.
   */
  static join(options: JoinOptions = {}): Promise<Cluster> {
    if (options?.thread) {
      const load = () => loadModule("cluster/thread/join", () => import("./thread/join.ts"));
      const hold = backendOf(options.coordination!)?.holdForImport;
      const loading = hold
        ? load()
        : startStep(loggerOf(options.logger, false), "loading modules", load);
      hold?.(loading);
      return loading.then(({ joinWithThread }) => {
        assertJoinOptions(options);
        return joinWithThread(Cluster, options);
      });
    }
    return listenAndJoin(options, (own, { onClosed, direct, keepAlive, route, backupFile }) => {
      const cluster = new Cluster(own);
      const lifecycle = cluster.#lifecycle as LocalLifecycle;
      lifecycle.onClosed = onClosed;
      lifecycle.direct = direct;
      lifecycle.route = route;
      lifecycle.backupFile = backupFile;
      if (keepAlive !== undefined) lifecycle.keepAlive.add(keepAlive);
      return cluster;
    });
  }

  /** This member. Before startup its `addr` is the configured value. */
  get self(): Member {
    const { name = this.#lifecycle.addr } = this.#lifecycle.options;
    const known = this.members.find(({ self }) => self);
    if (known !== undefined) return known;
    return unstartedMember(
      this.#lifecycle.options,
      this.#lifecycle.runtime?.name ?? this.#lifecycle.simulatedHost?.name ?? name,
      this.#lifecycle.addr,
    );
  }

  /** All members, sorted by name, this one included. */
  get members(): readonly Member[] {
    return this.#view.members;
  }

  /** Increases with each change of members or partitions; equal versions mean equal views. 0 before startup. */
  get version(): number {
    return this.#view.version;
  }

  /** All partitions, indexed by ID. */
  get partitions(): readonly Partition[] {
    return this.#view.partitions;
  }

  /** The effective configuration, with defaults and without secrets. Safe to log. */
  get config(): Readonly<Record<string, unknown>> {
    const { self: { name, addr }, partitions } = this;
    const hash = this.#lifecycle.runtime?.state.hash || undefined;
    const { options, engineConfig } = this.#lifecycle;
    const config = configOf(options, { name, addr, partitions: partitions.length, hash });
    return Object.freeze({ ...config, ...engineConfig });
  }

  /** The cluster's health as this member sees it. Plain data, for a probe or a status page. */
  get health(): ClusterHealth {
    return this.#lifecycle.runtime?.health ?? criticalHealth("was not started yet");
  }

  /**
   * Whether a new request would wait for more than about a quarter of a second, behind the handlers of
   * earlier results or behind the current turn of the event loop. Refuse requests while it is true. It
   * is cheap, describes only this process, and is `false` before the start and after `close()`. The jobs
   * and tasks that workers have claimed do not count.
   *
   * @example Usage
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { assertEquals } from "@std/assert";
   * import { Hono } from "hono";
   *
   * await using cluster = await Cluster.join({ coordination: memory() });
   * const app = new Hono()
   *   .use(async (c, next) =>
   *     cluster.isOverloaded ? c.text("Overloaded", 503, { "Retry-After": "1" }) : await next()
   *   )
   *   .get("/", (c) => c.text("Hello"));
   *
   * assertEquals((await app.request("/")).status, 200);
   * ```
   */
  get isOverloaded(): boolean {
    return this.#lifecycle.runtime?.pacer.isOverloaded ?? false;
  }

  /** Maps a key to its partition, identically on every member. @throws {Error} Before startup, unless `partitions` is set. */
  partition(key: string): PartitionId {
    return (this.#partitioner ?? this.#findPartitioner())(key);
  }

  /** The partition's leader; `undefined` during a leader change. */
  leader(of: string | PartitionId): Member | undefined {
    return this.partitions[this.#partitionIdOf(of)]?.leader;
  }

  /** The in-sync replicas, leader first. */
  replicas(of: string | PartitionId): readonly Member[] {
    return this.partitions[this.#partitionIdOf(of)]?.replicas ?? [];
  }

  /** Whether this member is the leader. Never true on two members at once, except with `gossip()`. Check again after each `await`. */
  isLeader(of: string | PartitionId): boolean {
    return this.leadership(of) !== undefined;
  }

  /** Whether this member has an in-sync replica. */
  isReplica(of: string | PartitionId): boolean {
    return this.replicas(of).some(({ self }) => self);
  }

  /** The fencing token and abort signal of this member's leadership; `undefined` if it is not the leader. */
  leadership(of: string | PartitionId): Held | undefined {
    return this.#lifecycle.runtime?.leaderships.of(this.#partitionIdOf(of), "application");
  }

  /** Yields the current view, then the latest after each change. A slow consumer skips intermediate views. */
  watch(options: CallOptions = {}): AsyncIterableIterator<ClusterView> {
    assertKnownIfRecord("watch", options, ["signal"]);
    const { early, runtime } = this.#lifecycle;
    if (early.isHolding && !runtime) return early.holdIterator(() => this.watch(options), options);
    const { watchers } = this.#lifecycle.running("watch");
    return watch({
      current: () => this.#view,
      subscribe: (change, end) => watchers.subscribe(change, end),
    }, options);
  }

  /** The routes for traffic between members: `app.route("/", cluster.routes())`, before any login, in an app without a `basePath`. */
  routes(): Hono {
    assertNoOptions("create routes", arguments[0]);
    return this.#lifecycle.transport?.routes() ?? new App();
  }

  /**
   * Members, partitions and health as JSON, for tools and clients: `app.route("/cluster", cluster.api())`. Reading is open without `token`. Requests that
   * change something need `authorization: Bearer` with the cluster's `secret`; without a secret all are refused.
   */
  api(options: ApiOptions = {}): Hono {
    return nativeRoutes(this.#lifecycle.http.api(options));
  }

  /** `GET /metrics` for Prometheus. It is open without `token`. @throws {TypeError} When an option is unknown or invalid. */
  metricsRoutes(options: ReadAccessOptions = {}): Hono {
    return nativeRoutes(this.#lifecycle.http.metricsRoutes(options));
  }

  /**
   * Proxies a request to the leader's `http` service, or else to its `addr`. Waits up to 10 s for a leader, then
   * responds with 503. A request is forwarded at most one hop, so it cannot loop. 502 means that the leader may
   * have executed it.
   */
  forward(of: string | PartitionId, request: Request): Promise<Response> {
    return this.#lifecycle.http.forward(of, request);
  }

  /** A partitioned, replicated key-value store. A name refers to the same store on every member. Not with `gossip()`. @throws {TypeError | RangeError} When the name or an option is invalid. */
  store<V>(name: string, options?: StoreOptions): Store<V> {
    this.#assertConsensus("use a store");
    const store = storeOf<V>(name, options, {
      onStart: internalsOf(this, "use a store").onStart,
      running: (action) => this.#lifecycle.running(action),
      partition: (key) => this.partition(key),
      waiting: (promise) => this.#lifecycle.waiting(promise),
      isPaced: true,
    });
    const { early } = this.#lifecycle, { evict, timeoutMs } = options ?? {};
    const evicts = early.evictionOf(name, evict);
    const held = early.wrap(store, STORE_METHODS, ["set", "add"], timeoutMs, evicts);
    return held === store ? store : computingDuringStart(held, early, evicts);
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
    this.#assertConsensus("use a setting");
    assertNoOptions("use a setting", arguments[1]);
    const setting = settingOf<V>(
      name,
      (action) => this.#lifecycle.running(action),
      (promise) => this.#lifecycle.waiting(promise),
    );
    return this.#lifecycle.early.wrap(setting, { set: 1, update: 1, watch: "watch" });
  }

  /**
   * Streams a backup of stores, settings, objects, jobs and queues while the cluster runs. It has everything that was
   * acknowledged before the call, and each partition as it was at one moment. Not with `gossip()`.
   *
   * @throws {ClusterError} `noMajority` while the member is starting. The stream fails with `noLeader`, `noMajority`, `diskFailed` or `restoring`.
   *
   * @example Usage
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { assertEquals } from "@std/assert";
   *
   * await using old = await Cluster.join({ coordination: memory() });
   * await old.store("users").set("ada", 36);
   * const backup = await new Response(old.backup()).blob();
   *
   * await using fresh = await Cluster.join({ coordination: memory(), partitions: 256 });
   * await fresh.restore(backup.stream());
   * assertEquals(await fresh.store("users").get("ada"), 36);
   * ```
   */
  backup(options: BackupOptions = {}): ReadableStream<Uint8Array> {
    this.#assertConsensus("back up");
    assertKnownIfRecord("back up", options, ["onProgress", "signal"]);
    const admin = this.#lifecycle.running("back up").connect(ADMIN);
    return backupStream(
      (signal) => admin.backup(progressOf(options), { signal }),
      options,
      (promise) => this.#lifecycle.waiting(promise),
    );
  }

  /**
   * Loads a {@link backup} into a cluster of any size, partition count and coordination that has no data of stores
   * or objects. Meanwhile their calls fail with `restoring`, and jobs and locks wait. A failed restore deletes what
   * it has loaded. Entries of stores with `evict` do not count as data, and are deleted. The stream may be gzipped.
   *
   * @throws {ClusterError} `notEmpty`, `badBackup`, `full`, `diskFailed`, `restoring`, `noLeader`; `noMajority` while the member is starting.
   */
  async restore(stream: ReadableStream<Uint8Array>, options: BackupOptions = {}): Promise<void> {
    this.#assertConsensus("restore");
    const admin = this.#lifecycle.running("restore").connect(ADMIN);
    const signal = signalOf("restore", options, "onProgress");
    await this.#lifecycle.waiting(
      restoreStream(stream, (read) => admin.restore(read, progressOf(options), { signal })),
    );
  }

  /** Ends an unfinished {@link restore}, such as one whose process has died, and deletes what it has loaded. */
  async cancelRestore(options: CallOptions = {}): Promise<void> {
    const signal = signalOf("cancel a restore", options);
    this.#assertConsensus("cancel a restore");
    signal?.throwIfAborted();
    await this.#lifecycle.waiting(
      this.#lifecycle.running("cancel a restore").connect(ADMIN).cancelRestore({ signal }),
    );
  }

  /** The names of all settings that have a value, sorted. */
  get settings(): readonly string[] {
    return Object.freeze((this.#lifecycle.runtime?.state.settings ?? []).map(({ name }) => name));
  }

  /**
   * Starts the member and resolves when it can serve. Unreachable seeds are logged and retried until `signal`
   * aborts. Meanwhile up to 10,000 calls of stores, settings, queues, channels, locks and objects wait in call order, each for at most 30 s.
   *
   * @param seeds `host:port` each; all members may share one list. Default: `CK_SEEDS` or `CLUSTER_SEEDS`, comma-separated. Without seeds it bootstraps a cluster.
   * @throws {ClusterError} When the cluster rejects the member: `nameTaken`, `otherSettings`.
   * @throws {TypeError} When a seed is no address, or beyond loopback `secret` or the place of the data is not chosen.
   * @throws {StoppedError} When the member is closed first.
   */
  start(seeds?: readonly string[], options: CallOptions = {}): Promise<void> {
    return this.#lifecycle.start(seeds, options);
  }

  /**
   * Shuts down gracefully within `drainTimeoutMs`: hands off leaderships and any data that would be lost with this
   * process, and waits for running tasks, jobs, hooks, `drain`, locks and objects. Calls work until those have ended, and
   * then throw `StoppedError`. Call it on SIGTERM. Idempotent.
   *
   * @throws {TypeError} When `drain` is not a function. The member keeps running.
   */
  close(options: CloseOptions = {}): Promise<void> {
    return this.#end(!backendOf(this.#lifecycle.options.coordination)!.durable, options);
  }

  /** Moves all replicas to other members, leaves the cluster permanently, and closes. */
  leave(options: CloseOptions = {}): Promise<void> {
    return this.#end(true, options);
  }

  #end(permanent: boolean, options: CloseOptions): Promise<void> {
    assertKnownIfRecord("close", options, ["drain", "signal"]);
    const ended = this.#lifecycle.end(permanent, options);
    announceClosing(internalsOf(this, "close"));
    return ended;
  }

  /** The same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Updates this member's attributes; omitted ones are unchanged. @throws {TypeError | RangeError} As the constructor does. */
  async updateSelf(changes: MemberOptions, options: CallOptions = {}): Promise<void> {
    const signal = signalOf("change this member", options);
    assertKnownIfRecord("change this member", changes, ["zone", "weight", "services", "metadata"]);
    const runtime = this.#lifecycle.running("change this member");
    const member = memberOptions({ ...this.#lifecycle.options.member, ...changes });
    const { weight, zone, services, metadata } = profileOf(
      { ...this.#lifecycle.options, member },
      this.#lifecycle.addr,
      false,
    );
    this.#lifecycle.setMember(member);
    await this.#lifecycle.waiting(runtime.propose({
      type: "update",
      name: this.self.name,
      // An omitted weight must not undo a drain.
      profile: {
        services,
        metadata,
        ...(changes.weight !== undefined && { weight }),
        ...(zone !== undefined && { zone }),
      },
    }, signal));
  }

  /** Sets a member's `weight` to 0 and resolves once it has no replicas. A restart or removal restores its weight. */
  async drain(member: string, options: CallOptions = {}): Promise<void> {
    const signal = signalOf("drain a member", options);
    assertString("drain a member", "member", member);
    if (member !== this.self.name) this.#assertConsensus("drain another member");
    await this.#lifecycle.waiting(drain(this.#lifecycle.running("drain a member"), member, signal));
  }

  /**
   * Removes a permanently failed member, without waiting for `evictAfterMs`. After its eviction, this
   * ends the `degraded` health. If a member of that name has started without its directory, it gives
   * up the data in that directory, and the member stays. Giving up data needs `force: true`.
   *
   * @throws {ClusterError} `alive`, `gone`, or `lastHolder` if no live member has some of its data.
   */
  async remove(
    member: string,
    options: CallOptions & { readonly force?: boolean } = {},
  ): Promise<void> {
    const signal = signalOf("remove a member", options, "force"), { force } = options;
    assertString("remove a member", "member", member);
    const runtime = this.#lifecycle.running("remove a member");
    await this.#lifecycle.waiting(remove(runtime, member, { force: force === true, signal }));
  }

  /** Transfers a partition's leadership to an in-sync replica, after any pending handoff. @throws {ClusterError} `notReplica` */
  async transferLeadership(
    of: string | PartitionId,
    to: string,
    options: CallOptions = {},
  ): Promise<void> {
    const signal = signalOf("transfer a leadership", options);
    assertString("transfer a leadership", "to", to);
    this.#assertConsensus("choose a leader");
    const runtime = this.#lifecycle.running("transfer a leadership");
    await this.#lifecycle.waiting(
      transfer(runtime, { partition: this.#partitionIdOf(of), to }, signal),
    );
  }

  /** Rebalances now instead of waiting for the automatic rebalance. `dryRun` only returns the planned moves. */
  async rebalance(
    options: CallOptions & { readonly dryRun?: boolean } = {},
  ): Promise<Rebalance> {
    const signal = signalOf("rebalance", options, "dryRun"), { dryRun = false } = options;
    const runtime = this.#lifecycle.running("rebalance");
    // Without consensus every change applies immediately, so no move is pending.
    if (backendOf(runtime.coordination)!.hasConsensus === false) {
      return Object.freeze({ moves: Object.freeze([]), durationMs: 0 });
    }
    if (dryRun) return Object.freeze({ moves: plannedMoves(runtime), durationMs: 0 });
    return await this.#lifecycle.waiting(rebalance(runtime, signal));
  }

  /** Pauses rebalancing for 0 to 86,400,000 ms; repairs continue. 0 ends a pause. */
  async pauseRebalancing(forMs: number, options: CallOptions = {}): Promise<void> {
    const signal = signalOf("pause rebalancing", options);
    assertRange("pause", "forMs", forMs, { min: 0, max: 86_400_000 });
    this.#assertConsensus("pause rebalancing");
    await this.#lifecycle.waiting(
      this.#lifecycle.running("pause").propose({ type: "pause", forMs, atMs: 0 }, signal),
    );
  }

  /**
   * Continues or bootstraps with the surviving members after a majority of members or seeds is permanently lost.
   * Data that only the lost members had is gone. Call it on the one member with the newest state, while `start()`
   * waits or after the loss. Never call it while the lost members may still return. A partition that only their disks
   * have stays unavailable until you `remove()` them.
   */
  async recover(options: CallOptions = {}): Promise<void> {
    const signal = signalOf("recover", options);
    const runtime = this.#lifecycle.running("recover");
    await this.#lifecycle.waiting(runtime.connect(ADMIN).recover());
    await this.#lifecycle.waiting(awaitLeaders(runtime, signal));
  }

  #assertConsensus(action: string): void {
    assertConsensus(this.#lifecycle.options.coordination, action);
  }

  get #view(): ClusterView {
    return this.#lifecycle.runtime?.view ?? EMPTY;
  }

  #partitionIdOf(of: string | PartitionId): number {
    if (typeof of === "string") return this.partition(of);
    return partitionAt(of, this.partitions.length || (this.#lifecycle.options.partitions ?? 4_096));
  }

  #findPartitioner(): Partitioner {
    const { state } = this.#lifecycle.runtime ?? {};
    const count = state?.partitions.length || this.#lifecycle.options.partitions;
    if (count === undefined) {
      throw new Error(
        "Cannot find a partition as the member must be started first, or 'partitions' be given",
      );
    }
    const hash = state?.hash || this.#lifecycle.options.hash || "xxh64";
    const found = partitioner(count, hash as "xxh64");
    if (state?.hash) this.#partitioner = found; // only the cluster's own settings are final
    return found;
  }
}

const EMPTY: ClusterView = Object.freeze({
  version: 0,
  members: Object.freeze([]),
  partitions: Object.freeze([]),
});
