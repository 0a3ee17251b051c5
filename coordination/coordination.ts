/**
 * Who decides in a cluster: chosen when a member is made.
 *
 * @module
 */
import { assertKnown, misuse } from "../kit/pure/options.ts";
import type { Transport } from "../transport/transport.ts";
import { ClusterError } from "./errors.ts";
import type { Clock } from "../kit/clock.ts";
import type { FileSystem } from "../kit/files/file_system.ts";
import type { Environment, Strategy, StrategyOptions } from "./strategy.ts";

/** What is inside a {@link Coordination}. */
export interface Backend {
  /** Whether a member that stops may come back with all that it had. */
  readonly durable: boolean;
  /** Where the data of stores and objects lies: in the folder `data` of this directory, which has a lock of its own. */
  readonly dir?: string | undefined;
  /** `false`: each member decides for itself, so that nothing is promised that all have to agree on. See {@link assertConsensus}. */
  readonly hasConsensus?: false;
  /** `host:port` of servers outside the cluster that decide. Others may use them, too, so the cluster needs a name. */
  readonly servers?: readonly string[];
  /** Loads Raft, which whoever imports the front door for something else does without, and tells how the part of one member is made. */
  readonly load: () => Promise<(options: StrategyOptions) => Strategy>;
  /** Its lease, where the user chooses one. */
  readonly leaseMs?: number;
  /** Keeps virtual time still while a hook does real work. */
  readonly hold?: (work: unknown) => unknown;
  /** A place in a world of its own, where there is one. */
  readonly simulatedHost?: (name: string | undefined) => SimulatedHost;
}

/** Where a member of a simulated cluster lives. */
export interface SimulatedHost extends Environment {
  readonly name: string;
  readonly addr: string;
  readonly seeds: readonly string[];
  readonly transport: Transport;
  /** Its disk, if it has one. */
  readonly openDisk?: ((clock: Clock) => FileSystem) | undefined;
  /** Lets virtual time pass while somebody waits. */
  readonly during: <T>(promise: Promise<T>) => Promise<T>;
}

/** Where it is kept: nobody else can make one. */
const INSIDE = Symbol.for("@ck/cluster/backend");

/** Who decides: made by `raft()`, `etcd()`, `gossip()` or `memory()`. */
export interface Coordination {
  /** Its kind. */
  readonly name: string;
}

/** Makes a coordination of what is inside. */
export function coordination<More extends object>(
  name: string,
  inside: Backend,
  more: More = {} as More,
): Coordination & More {
  return Object.freeze({ ...more, name, [INSIDE]: inside });
}

/** What is inside; `undefined` when it was made by somebody else. */
export function backendOf(made: Coordination): Backend | undefined {
  return (made as { readonly [INSIDE]?: Backend } | undefined)?.[INSIDE];
}

/**
 * Refuses what only members that agree can promise.
 *
 * @param action What the caller wants: `use a setting`.
 * @throws {ClusterError} `noAgreement`, where each member decides for itself.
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
  /** A directory that outlives the process, one for each member: the cluster and its data then survive a stop of all. @default {undefined} all in memory */
  readonly dir?: string;
  /** After a crash, keys have a new leader within twice this. 500 to 60,000 ms. @default {2500} */
  readonly leaseMs?: number;
}

/**
 * The members decide by majority; nothing else is needed.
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
  const { dir, leaseMs = 2_500 } = options;
  if (dir !== undefined && (typeof dir !== "string" || dir === "")) {
    throw new TypeError(misuse("coordinate by Raft", "'dir' must be a path", dir));
  }
  if (!(leaseMs >= 500 && leaseMs <= 60_000)) {
    throw new RangeError(
      misuse("coordinate by Raft", "'leaseMs' must be from 500 to 60,000", leaseMs),
    );
  }
  return coordination("raft", {
    durable: dir !== undefined,
    leaseMs,
    dir,
    load: async () => {
      const { DiskStorage, MemoryStorage, RaftStrategy } = await import("./raft/mod.ts");
      return (around) => {
        const { name, clusterName } = around;
        const stores = dir === undefined
          ? new MemoryStorage()
          : new DiskStorage({ directory: dir, name, clusterName });
        return new RaftStrategy({ ...around, leaseMs, stores, dir });
      };
    },
  });
}

/**
 * Nobody decides: members hear of each other by gossip, and each computes by itself who leads what. Both sides of a cut go on, and for the
 * moment in which members see different ones, two may lead the same partition. Settings and whatever else all have to agree on need
 * {@link raft}.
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

/** Each member decides for itself. */
export const GOSSIP: Backend = Object.freeze({
  durable: false,
  agrees: false,
  load: async () => {
    const { GossipStrategy } = await import("./gossip/gossip_strategy.ts");
    return (options: StrategyOptions) => new GossipStrategy(options);
  },
});
