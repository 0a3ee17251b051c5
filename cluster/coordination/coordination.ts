/**
 * The handle of a coordination strategy, and the backend behind it.
 *
 * @module
 */
import type { Transport } from "../../transport/transport.ts";
import { ClusterError } from "./errors.ts";
import type { Clock } from "../../kit/clock.ts";
import type { FileSystem } from "../../kit/files/file_system.ts";
import type { OptionPlaces } from "../../kit/pure/options.ts";
import type { Environment, Strategy, StrategyOptions } from "./strategy.ts";

/** The implementation behind a {@link Coordination}. */
export interface Backend {
  /** Whether a member keeps its state across a restart. */
  readonly durable: boolean;
  /** Stores and objects persist in the `data` subdirectory, which has its own lock. */
  readonly dir?: string | undefined;
  /** Whether the user chose memory, by `dir: false`, `persist: false` or `CK_DIR=false`. */
  readonly isMemoryChosen?: boolean;
  /** A setting without which the start fails, as a sentence that says what to set. */
  readonly missingChoice?: string | undefined;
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
  /** The options that create it again on the member's thread. @throws {TypeError} When one cannot cross. */
  readonly plainOptions?: () => object;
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
  /** With `thread: true`: the application's own clocks and scheduling, and the delivery of messages in order. */
  readonly thread?: {
    readonly application: Environment;
    readonly deliver: (to: "engine" | "application", act: () => void) => void;
  } | undefined;
  /** Whether it serves clients without a secret. Handshakes would take a third of a simulation's time. */
  readonly trustsClients?: boolean;
  /** Whether its member checks its advertised address, which only a network with other addresses needs. */
  readonly checksAddress?: boolean;
  /** Its disk, if it has one. */
  readonly openDisk?: ((clock: Clock) => FileSystem) | undefined;
  /** Its member has begun to start. Other members may discover it, unless `start` rejects. */
  readonly starting?: (start: Promise<void>) => void;
  /** Sets the listener for a crash that leaves the process running without a network. After one, it is called at once. */
  readonly onCrash?: (listener: () => void) => void;
  /** Sees each error that its member has caught in place of the process. */
  readonly onFault?: (error: unknown) => void;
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

/** The options of a member that are often given to its strategy instead. */
export function memberPlaces(): OptionPlaces {
  const names = ["seeds", "secret", "name", "clusterName", "listen", "replicas", "partitions"];
  return Object.fromEntries(names.map((name) => [name, "belongs to Cluster.join()"]));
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
