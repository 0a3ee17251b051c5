/**
 * The options of a member and their validation.
 *
 * @module
 */
import type { Discovery } from "../discovery/discovery.ts";
import { memberVariable } from "../kit/environment.ts";
import { isUnspecified, parseIp, splitHostPort } from "../kit/pure/ip.ts";
import { defaultLogger, harmless, type Logger, SILENT } from "../kit/logger.ts";
import { assertKnown } from "../kit/pure/options.ts";
import type { HashFamily } from "../shard/hash/family.ts";
import { hashNameOf } from "./start/options/hash_option.ts";
import type { Registry } from "../metrics/registry.ts";
import type { ClientTlsOptions } from "../transport/http2.ts";
import { backendOf, type Coordination } from "./coordination/coordination.ts";
import { raft } from "./coordination/embedded.ts";
import { BALANCE_DELAY_MS } from "./coordination/core/replicas/rebalancer.ts";
import type { Hooks } from "./hooks.ts";
import type { DataProvider } from "./member/handoff/provider.ts";
import type { ClusterListeners } from "./member/monitoring/event_map.ts";
import {
  fail,
  hooksOf,
  integer,
  integerVariable,
  listenersOf,
  memberOptions,
  providerOf,
  text,
} from "./start/options/option_checks.ts";
import { mountedPlaces } from "./start/options/misplaced_options.ts";
import { openStatusOf } from "./start/options/open_status.ts";
import { secretOptionsOf } from "./start/options/secret_options.ts";
import type { MemberOptions, ResolvedOptions } from "./member/resolved_options.ts";
import { MAX_PROTOCOL, MIN_PROTOCOL } from "./coordination/core/levels.ts";
import type { Encryption } from "../kit/secrets.ts";
import { timingOf } from "./coordination/core/timing.ts";

const MAX_BOOTSTRAP_SIZE = 1_000;

/** Options of a `Cluster`. */
export interface ClusterOptions extends MemberOptions {
  /** The unique name. A member that restarts under its name replaces its previous incarnation. @default {CK_MEMBER} or its `host:port` */
  readonly name?: string;
  /** Members of other clusters are refused. @default {CK_CLUSTER_NAME} or "default" */
  readonly clusterName?: string;
  /** The address that other members connect to: `10.0.0.1:8080`, or `:8080` to detect the host. */
  readonly advertiseAddr: string;
  /** The coordination strategy. @default {raft()} */
  readonly coordination?: Coordination;
  /** Discovers members in addition to the seeds. Needs `minClusterSize`. */
  readonly discovery?: Discovery;
  /**
   * How many members must find each other to bootstrap a cluster: the number that start together. It is required with
   * `discovery`, and with a seed whose DNS name has several addresses. 1 to 1,000. @default {CK_MIN_CLUSTER_SIZE} or none
   */
  readonly minClusterSize?: number;
  /** The partition count, fixed at bootstrap. A member with another count is rejected. 1 to 4,096. @default {64} or the cluster's value */
  readonly partitions?: number;
  /**
   * The key hash, fixed at bootstrap: the exported `xxh64` or `md5`, or its name. `md5` matches the Go
   * ClusterKit and its clients. Any other hash throws a `TypeError`.
   *
   * @default {"xxh64"} or the cluster's value
   */
  readonly hash?: "xxh64" | "md5" | HashFamily;
  /** Replicas per partition, including the leader. Where members differ, the largest number counts. 1 to 7. @default {3} */
  readonly replicas?: number;
  /** The minimum number of replicas on live members. Replicas above it stay assigned to members that are down. @default {2} or `replicas`; 1 with `persist` */
  readonly minReplicas?: number;
  /** How long a member may be down before it is evicted; allow for a restart. 1,000 to 2^31 ms. @default {60000} or four leases */
  readonly evictAfterMs?: number;
  /**
   * How long membership must be stable before partitions are balanced, so that several joins cause one rebalance. Repairs, drains and
   * `rebalance()` do not wait. The controller's value applies; not with `gossip()`. 0 to 3,600,000 ms. @default {1000}
   */
  readonly rebalanceDelayMs?: number;
  /**
   * How long this member runs before it counts as established. Until then, rebalancing keeps a replica of each partition on an
   * established member, so a release that crashes soon after its start loses no data. 0 turns this off; not with `gossip()`.
   * 0 to 86,400,000 ms. @default {600000}
   */
  readonly probationMs?: number;
  /**
   * The memory budget of this member's replicas, in bytes, from 65,536. When it is used up, caches are evicted, and then writes that add
   * data fail with `full`. The default is a quarter of the heap limit or of the container's memory, whichever is less.
   */
  readonly maxDataBytes?: number;
  /**
   * How many runs of `once` jobs this member keeps in progress for the partitions that it leads. The others wait, and
   * the longest overdue starts first. A run stops counting after ten minutes. From 1, or `Infinity`. @default {256}
   */
  readonly jobConcurrency?: number;
  /**
   * The highest protocol version that this member announces, which must be at least 9. The cluster stays at or
   * below that level, so that an upgrade can be rolled back. A cluster that is already at a higher
   * level refuses the member with `otherSettings`.
   *
   * @default {10}
   */
  readonly maxProtocol?: number;
  /**
   * How long `close()` and a change of leader wait for hooks. Keep it below your platform's SIGTERM grace period.
   * Unless it is set, a program that handles the signal itself can finish longer jobs before it calls `close()`.
   *
   * @default {25000}
   */
  readonly drainTimeoutMs?: number;
  /** Callbacks for partition assignment and leadership. */
  readonly hooks?: Hooks;
  /** Event listeners by event type. They are added before the start, so they also hear this member's own `join` or `up`. @default {{}} */
  readonly listeners?: ClusterListeners;
  /** Migrates data stored in your own files or tables. Requires `replicas`; not with `gossip()`. */
  readonly provide?: DataProvider;
  /**
   * Authenticates members and encrypts their traffic. Line breaks around it are dropped. Beyond loopback, a member needs one of
   * 16 characters, or mutual TLS. With `false` or `CK_SECRET=false`, anyone who reaches the port can join.
   *
   * @default {CK_SECRET} or `CLUSTER_SECRET`; unconfigured copies generate one
   */
  readonly secret?: string | false;
  /**
   * Up to 8 more secrets that members and HTTP callers may present, to rotate `secret` without downtime.
   *
   * @default {CK_ACCEPTED_SECRETS} one a line, or none
   */
  readonly acceptedSecrets?: readonly string[];
  /** The use of `secret` for encryption. @default {CK_ENCRYPTION} or `"required"` */
  readonly encryption?: Encryption;
  /**
   * Whether everyone who reaches the port may read the status, the dashboard and the metrics, which show the names of stores,
   * queues and jobs. Otherwise they need the read-only token that `ck-cluster token` prints, except on loopback.
   *
   * @default {CK_OPEN_STATUS} or false; true with `secret: false`
   */
  readonly openStatus?: boolean;
  /** TLS between members. It is mutual with `Cluster.join()`; a mounted member also needs `secret`, unless its server verifies clients. */
  readonly tls?: ClientTlsOptions;
  /** The log destination; `false` disables logging. @default {logtape()} and warnings on the console while LogTape is not configured */
  readonly logger?: Logger | false;
  /** An additional registry for the metrics: `new Registry()` of `prom-client`. @default {undefined} only `metricsRoutes()` has them */
  readonly registry?: Registry;
}

export const MEMBER_OPTIONS: { readonly [Option in keyof Required<ClusterOptions>]: true } = {
  zone: true,
  weight: true,
  services: true,
  metadata: true,
  name: true,
  clusterName: true,
  advertiseAddr: true,
  coordination: true,
  discovery: true,
  minClusterSize: true,
  partitions: true,
  hash: true,
  replicas: true,
  minReplicas: true,
  evictAfterMs: true,
  rebalanceDelayMs: true,
  probationMs: true,
  maxDataBytes: true,
  jobConcurrency: true,
  maxProtocol: true,
  drainTimeoutMs: true,
  hooks: true,
  listeners: true,
  provide: true,
  secret: true,
  acceptedSecrets: true,
  encryption: true,
  openStatus: true,
  tls: true,
  logger: true,
  registry: true,
};

/**
 * Checks options and fills in the defaults.
 *
 * @throws {TypeError} When one is missing, unknown or of the wrong type.
 * @throws {RangeError} When one is out of range. Every message names the option; nothing was started.
 */
export function resolveOptions(options: ClusterOptions): ResolvedOptions {
  if (typeof options !== "object" || options === null) {
    fail("options", "must be an object", options);
  }
  if ("thread" in options) {
    throw new TypeError(
      "Cannot create a mounted member with 'thread', as your server's sockets belong to its own thread: use Cluster.join(), and mount api() and metricsRoutes()",
    );
  }
  assertKnown("create a member", options, Object.keys(MEMBER_OPTIONS), "", mountedPlaces());
  const coordination = options.coordination ?? raft();
  const backend = backendOf(coordination);
  if (backend === undefined) {
    fail(
      "coordination",
      "must be made by raft(), etcd(), postgres(), gossip() or memory()",
      coordination,
    );
  }
  const isSimulated = backend.simulatedHost !== undefined;
  // The members of a test share one environment, which was not meant for them.
  const variable: typeof memberVariable = (name) => isSimulated ? undefined : memberVariable(name);
  const clusterName = text("clusterName", options.clusterName) ??
    text("CK_CLUSTER_NAME", variable("CK_CLUSTER_NAME"));
  if (backend.servers !== undefined && clusterName === undefined) {
    fail(
      "clusterName",
      `must be given with ${coordination.name}(), which others may use, too`,
      undefined,
    );
  }
  if (!isSimulated) {
    const split = splitHostPort(String(options.advertiseAddr).replace(/^:/, "host:"));
    if (typeof options.advertiseAddr !== "string" || split?.port === undefined) {
      fail("advertiseAddr", "must be host:port or :port", options.advertiseAddr);
    }
    const ip = parseIp(split!.host);
    if (ip !== undefined && isUnspecified(ip)) {
      const rule = `must be an address that other members can dial, or ":${
        split!.port
      }" to detect one`;
      fail("advertiseAddr", rule, options.advertiseAddr);
    }
  }
  const { discovery, tls, logger } = options;
  const minClusterSize = options.minClusterSize === undefined
    ? integerVariable("CK_MIN_CLUSTER_SIZE", variable("CK_MIN_CLUSTER_SIZE"), 1, MAX_BOOTSTRAP_SIZE)
    : integer("minClusterSize", options.minClusterSize, 1, MAX_BOOTSTRAP_SIZE);
  if (discovery !== undefined && typeof discovery?.discover !== "function") {
    fail("discovery", "must have the method discover", discovery);
  }
  if (discovery !== undefined && minClusterSize === undefined) {
    fail(
      "minClusterSize",
      "must be given together with 'discovery': how many start together",
      undefined,
    );
  }
  const hooks = hooksOf(options, backend);
  const provide = providerOf(options);
  if (provide !== undefined && backend.hasConsensus === false) {
    fail(
      "coordination",
      "must be postgres(), etcd() or raft() beside 'provide'",
      `${coordination.name}()`,
    );
  }
  const { rebalanceDelayMs = backend.hasConsensus === false ? 0 : BALANCE_DELAY_MS } = options;
  if (rebalanceDelayMs !== 0 && backend.hasConsensus === false) {
    fail("rebalanceDelayMs", "must be 0 with gossip(), which rebalances at once", rebalanceDelayMs);
  }
  const { probationMs = backend.hasConsensus === false ? 0 : 600_000 } = options;
  if (probationMs !== 0 && backend.hasConsensus === false) {
    fail("probationMs", "must be 0 with gossip(), which keeps no extra replicas", probationMs);
  }
  const { maxProtocol = MAX_PROTOCOL } = options;
  if (typeof maxProtocol === "number" && maxProtocol < MIN_PROTOCOL) {
    fail(
      "maxProtocol",
      `must be at least ${MIN_PROTOCOL} (first run 0.9.0 without it on every member, then upgrade)`,
      maxProtocol,
    );
  }
  const replicas = integer("replicas", options.replicas ?? 3, 1, 7);
  const evictAfterMs = integer(
    "evictAfterMs",
    options.evictAfterMs ?? Math.max(60_000, Math.ceil(timingOf(backend.leaseMs ?? 0).recoveryMs)),
    1_000,
    2 ** 31,
  );
  const name = text("name", options.name) ?? text("CK_MEMBER", variable("CK_MEMBER"));
  // With its incarnation and bootstrap ID, the name must fit Raft's limit of 255 bytes.
  if (new TextEncoder().encode(name).length > 200) {
    fail("name", "must be at most 200 bytes of UTF-8", name);
  }
  const secrets = secretOptionsOf(options);
  return {
    name,
    clusterName: clusterName ?? "default",
    advertiseAddr: options.advertiseAddr,
    coordination,
    discovery,
    minClusterSize,
    partitions: options.partitions === undefined
      ? undefined
      : integer("partitions", options.partitions, 1, 4_096),
    hash: hashNameOf(options.hash),
    replicas,
    minReplicas: integer(
      "minReplicas",
      options.minReplicas ?? Math.min(backend.persists ? 1 : 2, replicas),
      1,
      replicas,
    ),
    evictAfterMs,
    maxDataBytes: options.maxDataBytes === undefined
      ? undefined
      : integer("maxDataBytes", options.maxDataBytes, 65_536, Number.MAX_SAFE_INTEGER),
    jobConcurrency: options.jobConcurrency === Infinity
      ? Infinity
      : integer("jobConcurrency", options.jobConcurrency ?? 256, 1, Number.MAX_SAFE_INTEGER),
    rebalanceDelayMs: integer("rebalanceDelayMs", rebalanceDelayMs, 0, 3_600_000),
    probationMs: integer("probationMs", probationMs, 0, 86_400_000),
    maxProtocol: integer("maxProtocol", maxProtocol, MIN_PROTOCOL, MAX_PROTOCOL),
    drainTimeoutMs: integer("drainTimeoutMs", options.drainTimeoutMs ?? 25_000, 0, 2 ** 31),
    isDrainTimeoutExplicit: options.drainTimeoutMs !== undefined,
    hooks,
    listeners: listenersOf(options),
    provide,
    ...secrets,
    openStatus: openStatusOf(options.openStatus, secrets.isOpen),
    tls,
    logger: loggerOf(logger, isSimulated),
    registry: options.registry,
    member: memberOptions(options),
  };
}

/** Resolves the option `logger`. */
export function loggerOf(logger: ClusterOptions["logger"], isSimulated: boolean): Logger {
  return logger === false ? SILENT : harmless(logger ?? defaultLogger(isSimulated));
}
