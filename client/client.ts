import type { ClusterView, Member, Partition } from "../coordination/view.ts";
import type { CallOptions } from "../kit/calls.ts";
import type { PartitionId } from "../coordination/placement/partition_id.ts";
import type { RouteOptions } from "./call.ts";
import type { FetchOptions } from "./fetch.ts";
import type { Quorum, QuorumOptions } from "./quorum.ts";
import type { MemberCall, TimedOptions } from "./scope.ts";

/**
 * A cluster, seen from outside. Reads are those of `Cluster`: synchronous, frozen, and without the network. `of` is a key, or the number of a
 * partition; a number out of range is a `RangeError`. After `close()` reads show the last view, and calls throw `StoppedError`.
 */
export interface ClusterClient extends AsyncDisposable {
  /** All members, sorted by name. */
  readonly members: readonly Member[];
  /** All partitions; the index is the number. */
  readonly partitions: readonly Partition[];
  /** Grows with each change, and never goes back. */
  readonly version: number;
  /** Why the view may be old, one line each. Empty while all is well. */
  readonly problems: readonly string[];
  /** The partition of a key: the same as on every member. */
  partition(key: string): PartitionId;
  /** Who leads; `undefined` for the moment in which nobody does. */
  leader(of: string | PartitionId): Member | undefined;
  /** Who holds a whole copy, the leader first. */
  replicas(of: string | PartitionId): readonly Member[];
  /** The view now, then the latest after each change. Who is slow skips what was in between. */
  watch(options?: CallOptions): AsyncIterableIterator<ClusterView>;
  /** Asks for the view now. @throws {ClusterError} `unreachable` */
  refresh(options?: TimedOptions): Promise<void>;
  /**
   * Runs `send` with the member that has the key, and again with the next one after a refusal or a failure of the network.
   *
   * @throws {ClusterError} `noLeader`, `noReplica`, `refused`, `unreachable`, `timeout`; see its `outcome`. Other errors are those of `send`.
   */
  call<R>(of: string | PartitionId, send: MemberCall<R>, options?: RouteOptions): Promise<R>;
  /** `call()` over HTTP. `path` begins with a slash; the body is no stream, as it may be sent again. */
  fetch(of: string | PartitionId, path: string, options?: FetchOptions): Promise<Response>;
  /** Runs `send` with all who hold the key at once, and resolves when enough have answered. @throws {QuorumError} When too few can. */
  quorum<R>(
    of: string | PartitionId,
    send: MemberCall<R>,
    options?: QuorumOptions,
  ): Promise<Quorum<R>>;
  /** Ends the stream of changes, which keeps a process alive, and all calls under way. Idempotent. */
  close(): Promise<void>;
}
