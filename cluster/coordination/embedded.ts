/**
 * The coordination strategies that need no external service. Bundlers follow their dynamic imports
 * even if they are unused, so they are apart from the helpers that every module needs.
 *
 * @module
 */
import { assertNoOptions, assertRange } from "../../kit/pure/arguments.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { type Backend, type Coordination, coordination, memberPlaces } from "./coordination.ts";
import { dirOption } from "./dir_option.ts";
import type { StrategyOptions } from "./strategy.ts";
import { loadModule } from "../../kit/load_module.ts";

/** Options of {@link raft}. */
export interface RaftCoordinationOptions {
  /**
   * A persistent directory, one per member. With it, the cluster and its data survive a full
   * restart.
   * `false` keeps all in memory. A member beyond loopback must choose.
   *
   * @default {CK_DIR} which may be `false`; on loopback, memory
   */
  readonly dir?: string | false;
  /** After a crash, keys have a new leader within twice this. 500 to 60,000 ms. @default {2500} */
  readonly leaseMs?: number;
}

/**
 * Coordinates the members with embedded Raft. It needs no external service.
 *
 * @example Usage
 * ```ts
 * import { Cluster, raft } from "@ck/cluster";
 * import { assert } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", coordination: raft({ leaseMs: 500 }) });
 * assert(cluster.isLeader("user:42"));
 * ```
 *
 * @throws {TypeError} When there is no option of a name that is given.
 * @throws {RangeError} When a time is out of range.
 */
export function raft(options: RaftCoordinationOptions = {}): Coordination {
  assertKnown("coordinate by Raft", options, ["dir", "leaseMs"], "", memberPlaces());
  const { leaseMs = 2_500 } = options;
  const chosenDir = dirOption("coordinate by Raft", options.dir);
  const dir = chosenDir || undefined;
  assertRange("coordinate by Raft", "leaseMs", leaseMs, { min: 500, max: 60_000 });
  return coordination("raft", {
    durable: dir !== undefined,
    plainOptions: () => ({ dir: chosenDir, leaseMs }),
    leaseMs,
    dir,
    isMemoryChosen: chosenDir === false,
    load: async () => {
      const { DiskStorage, MemoryStorage, RaftStrategy } = await loadModule(
        "cluster/coordination/raft/mod",
        () => import("./raft/mod.ts"),
      );
      return (strategyOptions) => {
        const { name, isUnnamed = false, clusterName } = strategyOptions;
        const stores = dir === undefined
          ? new MemoryStorage()
          : new DiskStorage({ directory: dir, name, isUnnamed, clusterName });
        return new RaftStrategy({ ...strategyOptions, leaseMs, stores, dir });
      };
    },
  });
}

/**
 * Coordinates without consensus: members discover each other by gossip, and each computes the
 * partition table itself. Both sides of a network partition stay available, and two members may
 * lead the same partition while their views differ. Settings and other features that need consensus
 * require {@link raft}.
 *
 * @example Usage
 * ```ts
 * import { Cluster, gossip } from "@ck/cluster";
 * import { assert } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", coordination: gossip() });
 * assert(cluster.isLeader("user:42"));
 * ```
 */
export function gossip(): Coordination {
  assertNoOptions("coordinate by gossip", arguments[0], memberPlaces());
  return coordination("gossip", GOSSIP);
}

/** The backend of {@link gossip}. */
export const GOSSIP: Backend = Object.freeze({
  durable: false,
  hasConsensus: false,
  load: async () => {
    const { GossipStrategy } = await loadModule(
      "cluster/coordination/gossip/gossip_strategy",
      () => import("./gossip/gossip_strategy.ts"),
    );
    return (options: StrategyOptions) => new GossipStrategy(options);
  },
});
