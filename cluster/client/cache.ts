/**
 * The client's cached topology.
 *
 * @module
 */
import type { ClusterView } from "../coordination/view.ts";
import { shown } from "../../kit/pure/words.ts";
import { Watchers } from "../../kit/watch.ts";
import { partitionAt, type PartitionId } from "../coordination/placement/partition_id.ts";
import { type Partitioner, partitioner } from "../coordination/placement/partitioner.ts";
import { type Topology, UnusableResponseError } from "./topology.ts";

/** Where views come from. */
export interface Source {
  /** Why the view may be stale. */
  readonly problems: readonly string[];
  /** Fills the cache until the client closes. @throws {UnusableResponseError} If no endpoint can ever provide a view. */
  follow(): Promise<void>;
  /** Fetches the view now. Never throws. @returns Whether a current view was received. */
  refresh(): Promise<boolean>;
  /** Reports a failed call, which may mean that the cached view is older than `epoch`. */
  invalidate?(epoch: number): void;
  /** The view is being read. */
  touch?(): void;
}

/** The newest view received from any source. */
export class Cache {
  /** Ended when the client closes. */
  readonly watchers: Watchers = new Watchers();
  #clusterName: string | undefined;
  #partitioner: Partitioner | undefined;
  /** The topology as received; `undefined` before the first. */
  received: Topology | undefined;
  /** The view that the application sees. */
  view: ClusterView = { version: 0, members: [], partitions: [] };

  constructor(clusterName: string | undefined) {
    this.#clusterName = clusterName;
  }

  /** Caches a view. @returns `false` if it is stale. @throws {UnusableResponseError} If it would misroute keys. */
  offer(topology: Topology): boolean {
    const { cluster, hash, agreed, view } = topology;
    if (cluster !== (this.#clusterName ?? cluster)) {
      throw new UnusableResponseError(
        `it belongs to the cluster ${shown(cluster)}, not to ${shown(this.#clusterName)}`,
      );
    }
    if (hash !== "xxh64" && hash !== "md5") {
      throw new UnusableResponseError(
        `it hashes keys with ${shown(hash)}: use a newer release of the client`,
      );
    }
    const known = this.received?.view.version ?? 0;
    if (view.version === known) return true;
    if (agreed && this.received?.agreed && view.version < known) return false;
    if (hash !== this.received?.hash || view.partitions.length !== this.view.partitions.length) {
      this.#partitioner = partitioner(view.partitions.length, hash);
    }
    this.#clusterName = cluster;
    this.received = topology;
    const minVersion = this.view.version + 1; // without consensus, versions differ between members
    this.view = view.version >= minVersion ? view : Object.freeze({ ...view, version: minVersion });
    this.watchers.changed();
    return true;
  }

  /** @throws {TypeError} When it is no key. */
  partition(key: string): PartitionId {
    return this.#partitioner!(key);
  }

  /** The leader and replicas of a key or partition. @throws {RangeError} When there is no such partition. */
  placement(of: string | PartitionId): ClusterView["partitions"][number] {
    const { partitions } = this.view;
    return partitions[
      typeof of === "number" ? partitionAt(of, partitions.length) : this.partition(of)
    ]!;
  }
}
