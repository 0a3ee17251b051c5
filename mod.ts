/**
 * A clustering toolkit for Deno, Bun and Node: membership, sharding and Raft as separate modules,
 * and shared data, jobs and locks built on them, without Redis.
 *
 * To share data, each copy of your server calls {@link Cluster.join}. The copies keep three replicas
 * of each key in their own memory, so any one of three may crash. Those on one machine find each
 * other. On several machines, set `CK_SEEDS`, `CK_SECRET` and `CK_DIR`.
 *
 * @example A Hono server whose copies share a counter
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 * import { Hono } from "hono";
 *
 * await using cluster = await Cluster.join({ coordination: memory() }); // a server passes no options
 * const visits = cluster.store<number>("visits");
 *
 * const app = new Hono().get("/", async (c) => {
 *   const { value } = await visits.increment("home");
 *   return c.text(`visit ${value}`);
 * });
 * assertEquals(await (await app.request("/")).text(), "visit 1");
 * ```
 *
 * Cron jobs and locks are in `@ck/cluster/jobs`, queues and channels in `@ck/cluster/messaging`,
 * lists and sets in `@ck/cluster/collections`, and objects in `@ck/cluster/objects`. The modules under `@ck/cluster/adapters/` connect BullMQ, Socket.IO,
 * sessions, rate limiters and caches.
 *
 * @example The parts also work alone
 * A {@link Node} knows which servers are alive, by {@link swim} or {@link scuttlebutt}, and can join a
 * cluster of Grafana's ckit. A sharder such as {@link ring} gives each key an owner. `@ck/cluster/raft`
 * replicates your own state machine.
 *
 * ```ts
 * import { Node } from "@ck/cluster/membership";
 * import { ring } from "@ck/cluster/shard";
 * import { listen } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * const server = await listen({ fetch: (request, env) => node.routes().fetch(request, env as object) });
 * const node = new Node({
 *   name: "a",
 *   advertiseAddr: server.addr,
 *   clusterName: "example",
 *   sharder: ring({ tokens: 512 }),
 * });
 * await node.start([]); // the addresses of others, when there are any
 * await node.changeState("participant");
 *
 * assertEquals(node.sharder.lookup("user:42", 1).map((peer) => peer.name), ["a"]);
 *
 * await node.stop();
 * await server.close();
 * ```
 *
 * @module
 */

// Partitions with leaders.
export { Cluster, ClusterError, etcd, gossip, memory, postgres, raft } from "./cluster/mod.ts";
export { UNCHANGED, type UpdateInstruction, withTtl } from "./cluster/mod.ts";
export type { ClusterHealth, ClusterOptions, JoinOptions, MemberOptions } from "./cluster/mod.ts";
export type { Encryption } from "./kit/secrets.ts";
export type { ClusterEventMap, ClusterListeners, PartitionMove, Rebalance } from "./cluster/mod.ts";
export type {
  ChangeCause,
  EventContext,
  MemberPartitions,
  MembershipChange,
} from "./cluster/mod.ts";
export type { ClusterView, Member, Partition, PartitionId } from "./cluster/mod.ts";
export type {
  ApiOptions,
  Held,
  HookEvent,
  Hooks,
  ReadAccessOptions,
  Setting,
} from "./cluster/mod.ts";
export type { BackupOptions, BackupProgress, CloseOptions, DrainContext } from "./cluster/mod.ts";
export type { DataEntry, DataLimits, DataProvider } from "./cluster/mod.ts";
export type {
  EntriesOptions,
  GetOrSetOptions,
  PrefixOptions,
  ReadOptions,
  Store,
  StoreEntry,
  StoreOptions,
  WriteOptions,
} from "./cluster/mod.ts";
export type { Coordination, MemoryCoordination, MemoryOptions } from "./cluster/mod.ts";
export type {
  ClusterFailure,
  EtcdOptions,
  PostgresClient,
  PostgresOptions,
  PostgresPool,
  PostgresUrlOptions,
  RaftCoordinationOptions,
} from "./cluster/mod.ts";

// A member of a cluster that needs no agreement.
export { Node, participantObserver } from "./membership/mod.ts";
export type {
  CallOptions,
  NodeHealth,
  NodeKeys,
  NodeOptions,
  NodeStats,
  ShardByTags,
} from "./membership/mod.ts";
export type { Clock, Logger, Observer } from "./membership/mod.ts";
export { JoinError, LeaveError, StateTransitionError, StoppedError } from "./membership/mod.ts";
export type { Entry, NodeMetadata, NodeState } from "./membership/mod.ts";

// How members learn of each other.
export { scuttlebutt } from "./gossip/scuttlebutt/scuttlebutt.ts";
export type { ScuttlebuttOptions } from "./gossip/scuttlebutt/mod.ts";
export { swim } from "./gossip/swim/swim.ts";
export type { SwimOptions, SwimPreset } from "./gossip/swim/mod.ts";
export type { GossipStrategy } from "./gossip/mod.ts";

// Who owns a key.
export { bounded, jump, maglev, multiprobe, rendezvous, ring } from "./shard/mod.ts";
export { NotEnoughNodesError, sharder, stringKey } from "./shard/mod.ts";
export type { Key, LookupKey, Operation, Peer, PeerState, Sharder, Tags } from "./shard/mod.ts";

// How bytes move.
export { http2 } from "./transport/http2.ts";
export { listen } from "./transport/server/listen.ts";
export { memoryNetwork } from "./transport/memory/memory.ts";
export type {
  Http2Options,
  Listener,
  ListenOptions,
  ShutdownOptions,
  Transport,
} from "./transport/mod.ts";
