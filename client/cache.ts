/**
 * What a client knows.
 *
 * @module
 */
import type { ClusterView } from "../coordination/view.ts";
import { shown } from "../kit/pure/words.ts";
import { Watchers } from "../kit/watch.ts";
import { partitionAt, type PartitionId } from "../coordination/placement/partition_id.ts";
import { type Partitioner, partitioner } from "../coordination/placement/partitioner.ts";
import { type Topology, Unusable } from "./topology.ts";

/** Where views come from. */
export interface Source {
  /** Why the view may be old. */
  readonly problems: readonly string[];
  /** Fills the cache until the client closes. @throws {Unusable} When there is no hope for a first view. */
  follow(): Promise<void>;
  /** Asks now. Never throws. @returns Whether somebody gave the present view. */
  refresh(): Promise<boolean>;
  /** A call failed, perhaps by a newer view than the cache has. */
  doubt?(epoch: number): void;
  /** The view is being read. */
  touch?(): void;
}

/** The newest view that anybody has told of. */
export class Cache {
  /** Ended when the client closes. */
  readonly watchers: Watchers = new Watchers();
  #clusterName: string | undefined;
  #partitioner: Partitioner | undefined;
  /** As it was told; `undefined` before the first. */
  told: Topology | undefined;
  /** As the program sees it. */
  view: ClusterView = { version: 0, members: [], partitions: [] };

  constructor(clusterName: string | undefined) {
    this.#clusterName = clusterName;
  }

  /** Takes a view, unless it is older. @returns Whether it is not. @throws {Unusable} When keys would go to wrong members by it. */
  offer(topology: Topology): boolean {
    const { cluster, hash, agreed, view } = topology;
    if (cluster !== (this.#clusterName ?? cluster)) {
      throw new Unusable(
        `it belongs to the cluster ${shown(cluster)}, not to ${shown(this.#clusterName)}`,
      );
    }
    if (hash !== "xxh64" && hash !== "md5") {
      throw new Unusable(`it shares out keys by ${shown(hash)}: use a newer release of the client`);
    }
    const known = this.told?.view.version ?? 0;
    if (view.version === known) return true;
    if (agreed && this.told?.agreed && view.version < known) return false;
    if (hash !== this.told?.hash || view.partitions.length !== this.view.partitions.length) {
      this.#partitioner = partitioner(view.partitions.length, hash);
    }
    this.#clusterName = cluster;
    this.told = topology;
    const least = this.view.version + 1; // without agreement each member counts by itself
    this.view = view.version >= least ? view : Object.freeze({ ...view, version: least });
    this.watchers.changed();
    return true;
  }

  /** @throws {TypeError} When it is no key. */
  partition(key: string): PartitionId {
    return this.#partitioner!(key);
  }

  /** Who has a key or a partition. @throws {RangeError} When there is no such partition. */
  holders(of: string | PartitionId): ClusterView["partitions"][number] {
    const { partitions } = this.view;
    return partitions[
      typeof of === "number" ? partitionAt(of, partitions.length) : this.partition(of)
    ]!;
  }
}
