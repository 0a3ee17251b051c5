/**
 * The coordination strategies that a member can be created with.
 *
 * @module
 */
import { memberVariable } from "../kit/environment.ts";
import { assertKnown, misuse } from "../kit/pure/options.ts";
import type { Transport } from "../transport/transport.ts";
import { ClusterError } from "./errors.ts";
import type { Clock } from "../kit/clock.ts";
import type { FileSystem } from "../kit/files/file_system.ts";
import type { Environment, Strategy, StrategyOptions } from "./strategy.ts";
import { assertRange } from "../kit/pure/arguments.ts";

/** The implementation behind a {@link Coordination}. */
export interface Backend {
  /** Whether a member keeps its state across a restart. */
  readonly durable: boolean;
  /** Stores and objects persist in the `data` subdirectory, which has its own lock. */
  readonly dir?: string | undefined;
  /** Whether the coordination database also holds the data. */
  readonly persists?: boolean;
  /** `false` if each member computes its own state. See {@link assertConsensus}. */
  readonly hasConsensus?: false;
  /**
   * `host:port` of external coordination servers. They may be shared, so the cluster needs a name.
   */
  readonly servers?: readonly string[];
  /**
   * Loads the strategy lazily, to keep the package's entry point light, and returns its factory.
   */
  readonly load: () => Promise<(options: StrategyOptions) => Strategy>;
  /** The lease duration, if it is configurable. */
  readonly leaseMs?: number;
  /** Stops virtual time while a hook does real work. */
  readonly hold?: (work: unknown) => unknown;
  /** Stops virtual time until modules have loaded, however long that takes. */
  readonly holdForImport?: (loading: Promise<unknown>) => void;
  /** Creates a host in the backend's simulated network, if it has one. */
  readonly simulatedHost?: (name: string | undefined) => SimulatedHost;
}

/** The host of a simulated member. */
export interface SimulatedHost extends Environment {
  readonly name: string;
  readonly addr: string;
  readonly seeds: readonly string[];
  readonly transport: Transport;
  /** Its disk, if it has one. */
  readonly openDisk?: ((clock: Clock) => FileSystem) | undefined;
  /** Its member has begun to start. Other members may discover it, unless `start` rejects. */
  readonly starting?: (start: Promise<void>) => void;
  /** Advances virtual time until the promise settles. */
  readonly during: <T>(promise: Promise<T>) => Promise<T>;
}

/** The key under which a coordination stores its backend. */
const BACKEND = Symbol.for("@ck/cluster/backend");

/** A coordination strategy, created by `raft()`, `etcd()`, `postgres()`, `gossip()` or `memory()`. */
export interface Coordination {
  /** The strategy's name, such as `raft`. */
  readonly name: string;
}

/** Wraps a backend in its public handle. */
export function coordination<More extends object>(
  name: string,
  backend: Backend,
  more: More = {} as More,
): Coordination & More {
  return Object.freeze({ ...more, name, [BACKEND]: backend });
}

/** The backend, or `undefined` if this package did not create the object. */
export function backendOf(made: Coordination): Backend | undefined {
  return (made as { readonly [BACKEND]?: Backend } | undefined)?.[BACKEND];
}

/**
 * Rejects an operation that needs consensus if the strategy has none.
 *
 * @param action The operation, such as `use a setting`.
 * @throws {ClusterError} `noAgreement`.
 */
export function assertConsensus(made: Coordination, action: string): void {
  if (backendOf(made)?.hasConsensus !== false) return;
  throw new ClusterError(
    "noAgreement",
    `Cannot ${action} as the members must agree on it, which they do not with ${made.name}(): use raft()`,
  );
}

/** Options of {@link raft}. */
export interface RaftCoordinationOptions {
  /**
   * A persistent directory, one per member. With it, the cluster and its data survive a full
   * restart.
   *
   * @default {CK_DIR} or none: all in memory
   */
  readonly dir?: string;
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
  assertKnown("coordinate by Raft", options, ["dir", "leaseMs"]);
  const { dir = memberVariable("CK_DIR"), leaseMs = 2_500 } = options;
  if (dir !== undefined && (typeof dir !== "string" || dir === "")) {
    throw new TypeError(misuse("coordinate by Raft", "'dir' must be a path", dir));
  }
  assertRange("coordinate by Raft", "leaseMs", leaseMs, { min: 500, max: 60_000 });
  return coordination("raft", {
    durable: dir !== undefined,
    leaseMs,
    dir,
    load: async () => {
      const { DiskStorage, MemoryStorage, RaftStrategy } = await import("./raft/mod.ts");
      return (strategyOptions) => {
        const { name, clusterName } = strategyOptions;
        const stores = dir === undefined
          ? new MemoryStorage()
          : new DiskStorage({ directory: dir, name, clusterName });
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
  return coordination("gossip", GOSSIP);
}

/** The backend of {@link gossip}. */
export const GOSSIP: Backend = Object.freeze({
  durable: false,
  hasConsensus: false,
  load: async () => {
    const { GossipStrategy } = await import("./gossip/gossip_strategy.ts");
    return (options: StrategyOptions) => new GossipStrategy(options);
  },
});
