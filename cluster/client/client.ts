import type { ClusterView, Member, Partition } from "../coordination/view.ts";
import type { Channel } from "../services/channels/api/types.ts";
import type { QueueOptions } from "../services/queues/caller/types.ts";
import type { CallOptions } from "../../kit/calls.ts";
import type { PartitionId } from "../coordination/placement/partition_id.ts";
import type { RouteOptions } from "./call.ts";
import type { ClientStore, ClientStoreOptions } from "./data/types.ts";
import type { HeldLock } from "../coordination/leaderships.ts";
import type { AcquiredLock } from "../services/jobs/lock_handle.ts";
import type { ClientExclusiveOptions } from "../services/jobs/client/types.ts";
import type { ClientObjects } from "../services/objects/client/types.ts";
import type { ClientQueue } from "../services/queues/client/types.ts";
import type { FetchOptions } from "./fetch.ts";
import type { Quorum, QuorumOptions } from "./quorum.ts";
import type { MemberCall, TimedOptions } from "./scope.ts";

/** The promise of a client. An adapter that gets it keeps trying to connect after it has rejected. */
export interface PendingClient extends Promise<ClusterClient> {
  /**
   * Ends all attempts to connect, and closes the client, also one that an adapter has connected. If
   * the promise is pending, it rejects with `StoppedError`. Idempotent.
   *
   * @example Usage
   * ```ts
   * import { Cluster } from "@ck/cluster";
   * import { secondaryStorage } from "@ck/cluster/adapters/better-auth";
   * import { createClient } from "@ck/cluster/client";
   *
   * const secret = crypto.randomUUID();
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
   *
   * const connecting = createClient({ endpoints: [cluster.self.addr], secret });
   * await secondaryStorage(connecting).set("code", "1234", 60);
   * await connecting.close();
   * ```
   */
  close(): Promise<void>;
}

/**
 * A client of a cluster. Reads are those of `Cluster`: synchronous, frozen, and without the network. `of` is a key, or the number of a
 * partition; a number out of range is a `RangeError`. After `close()` reads show the last view, and calls throw `StoppedError`.
 */
export interface ClusterClient extends AsyncDisposable {
  /** All members, sorted by name. */
  readonly members: readonly Member[];
  /** All partitions, indexed by ID. */
  readonly partitions: readonly Partition[];
  /** Increases monotonically with each change. */
  readonly version: number;
  /** Why the view may be stale, one line each. Normally empty. */
  readonly problems: readonly string[];
  /** The partition of a key: the same as on every member. */
  partition(key: string): PartitionId;
  /** The partition's leader; `undefined` during a leader change. */
  leader(of: string | PartitionId): Member | undefined;
  /** The in-sync replicas, leader first. */
  replicas(of: string | PartitionId): readonly Member[];
  /** The view now, then the latest after each change. A slow consumer skips intermediate views. */
  watch(options?: CallOptions): AsyncIterableIterator<ClusterView>;
  /** Fetches the view now. @throws {ClusterError} `unreachable` */
  refresh(options?: TimedOptions): Promise<void>;
  /**
   * Runs `send` with the member that has the key, and again with the next one after a refusal or a failure of the network.
   *
   * @throws {ClusterError} `noLeader`, `noReplica`, `refused`, `unreachable`, `timeout`; see its `outcome`. Other errors are those of `send`.
   */
  call<R>(of: string | PartitionId, send: MemberCall<R>, options?: RouteOptions): Promise<R>;
  /** `call()` over HTTP. `path` begins with a slash; the body is no stream, as it may be sent again. */
  fetch(of: string | PartitionId, path: string, options?: FetchOptions): Promise<Response>;
  /** Runs `send` on all replicas concurrently, and resolves when enough have answered. @throws {QuorumError} When too few can. */
  quorum<R>(
    of: string | PartitionId,
    send: MemberCall<R>,
    options?: QuorumOptions,
  ): Promise<Quorum<R>>;
  /**
   * A store of the cluster. As on a member, the calls of a key take effect in order and at most once,
   * also across a change of member.
   *
   * @example Usage
   * ```ts
   * import { Cluster } from "@ck/cluster";
   * import { createClient } from "@ck/cluster/client";
   * import { assertEquals } from "@std/assert";
   *
   * const secret = crypto.randomUUID();
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
   * await using client = await createClient({ endpoints: [cluster.self.addr], secret });
   *
   * await client.store("flags").set("checkout", true);
   * assertEquals(await cluster.store("flags").get("checkout"), true);
   * ```
   *
   * @throws {TypeError | RangeError} Without `secret`, or when the name or an option is invalid.
   */
  store<V>(name: string, options?: ClientStoreOptions): ClientStore<V>;
  /** The objects of a kind that the members declare. `T` has their methods. A call that may have run is never repeated. @throws {TypeError} Without `secret`. */
  objects<T extends object>(kind: string): ClientObjects<T>;
  /**
   * A queue of the cluster, to add tasks to and to work on. Each `add` takes effect at
   * most once, and those of a key in order, also across a change of member.
   *
   * @example Usage
   * ```ts
   * import { Cluster } from "@ck/cluster";
   * import { createClient } from "@ck/cluster/client";
   * import { queue } from "@ck/cluster/messaging";
   * import { assertEquals } from "@std/assert";
   *
   * const secret = crypto.randomUUID();
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
   * await using client = await createClient({ endpoints: [cluster.self.addr], secret });
   *
   * await client.queue("mail").add({ to: "ada@example.com" }, { delayMs: 60_000 });
   * assertEquals((await queue(cluster, "mail").stats()).delayed, 1);
   * ```
   *
   * @param options The queue's policy. This client's calls and new workers wait until it is in force.
   * @throws {TypeError | RangeError} Without `secret`, or when the name or the policy is invalid.
   */
  queue<T = unknown, R = unknown>(name: string, options?: QueueOptions): ClientQueue<T, R>;
  /**
   * A channel of the cluster. Its calls go through one member, and have the client's `timeoutMs`. If
   * that member is lost, subscriptions continue at another and get `onGap`; a `publish` in flight fails
   * with the outcome `unknown`, and is not repeated.
   *
   * @example Usage
   * ```ts
   * import { Cluster } from "@ck/cluster";
   * import { createClient } from "@ck/cluster/client";
   * import { channel } from "@ck/cluster/messaging";
   * import { assertEquals } from "@std/assert";
   *
   * const secret = crypto.randomUUID();
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
   * await using client = await createClient({ endpoints: [cluster.self.addr], secret });
   *
   * const received = Promise.withResolvers<number>();
   * using _subscription = await channel<number>(cluster, "progress").subscribe(received.resolve);
   * await client.channel<number>("progress").publish(50);
   * assertEquals(await received.promise, 50);
   * ```
   *
   * @param name 1 to 200 characters.
   * @throws {TypeError} Without `secret`, or when the name is invalid.
   */
  channel<T = unknown>(name: string): Channel<T>;
  /**
   * Runs `work` under the cluster-wide lock of this name, which members take with `exclusive`. The lock
   * has a lease of its own, so a closed connection or a lost member frees nothing. If the lease cannot
   * be renewed, `lock.signal` aborts before another caller can get the lock. It is not reentrant.
   *
   * @example Usage
   * ```ts
   * import { Cluster } from "@ck/cluster";
   * import { createClient } from "@ck/cluster/client";
   * import { exclusive } from "@ck/cluster/jobs";
   * import { assertEquals } from "@std/assert";
   *
   * const secret = crypto.randomUUID();
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
   * await using client = await createClient({ endpoints: [cluster.self.addr], secret });
   *
   * const onMember = () => exclusive(cluster, "migration", () => "ran", { ifAvailable: true });
   * assertEquals(await client.exclusive("migration", onMember), undefined);
   * assertEquals(await onMember(), "ran");
   * ```
   *
   * @param name 1 to 512 characters.
   * @returns What `work` returns; rejects with what it throws.
   * @throws {ClusterError} `gone`, with the outcome `unknown`: the lock was lost while `work` ran, and the error's `result` is what that returned.
   * @throws {ClusterError} `work` did not run. `noMajority`: no place in the queue was stored for 30 s.
   * `overloaded`: this client has 1,000 calls, or clients have 10,000 in the partition. `full`.
   * @throws {TypeError | RangeError} Without `secret`, or when an argument is wrong.
   */
  exclusive<R>(
    name: string,
    work: (lock: HeldLock) => R,
    options?: ClientExclusiveOptions & { readonly ifAvailable?: false | undefined },
  ): Promise<Awaited<R>>;
  /** With `ifAvailable: true`, resolves to `undefined` if another call holds or awaits the lock. */
  exclusive<R>(
    name: string,
    work: (lock: HeldLock) => R,
    options: ClientExclusiveOptions,
  ): Promise<Awaited<R> | undefined>;
  /**
   * Takes the same lock as `exclusive`, and renews its lease until it is released. `close()` aborts the
   * signal of a lock that is still held, logs its name, and waits up to 2 s for its release. Without one, the
   * lock lasts until its lease expires.
   *
   * @example Usage
   * ```ts
   * import { Cluster } from "@ck/cluster";
   * import { createClient } from "@ck/cluster/client";
   * import { assertEquals } from "@std/assert";
   *
   * const secret = crypto.randomUUID();
   * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret });
   * await using client = await createClient({ endpoints: [cluster.self.addr], secret });
   *
   * await using _lock = await client.acquire("migration", { leaseMs: 60_000 });
   * assertEquals(await client.acquire("migration", { ifAvailable: true }), undefined);
   * ```
   *
   * @param name 1 to 512 characters.
   * @throws {ClusterError | TypeError | RangeError} As `exclusive` does. The lock was not taken.
   */
  acquire(
    name: string,
    options?: ClientExclusiveOptions & { readonly ifAvailable?: false | undefined },
  ): Promise<AcquiredLock>;
  /** With `ifAvailable: true`, resolves to `undefined` if another call holds or awaits the lock. */
  acquire(name: string, options: ClientExclusiveOptions): Promise<AcquiredLock | undefined>;
  /** Ends the stream of changes, which keeps a process alive, and all calls under way. Calls of stores, objects, queues and channels first get up to 2 s to finish. Running tasks abort and return to their queues, and the signals of locks abort. Idempotent. */
  close(): Promise<void>;
}
