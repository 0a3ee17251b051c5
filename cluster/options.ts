/**
 * What a member is made with, checked before anything begins.
 *
 * @module
 */
import type { Discovery } from "../discovery/discovery.ts";
import { hostPort, splitHostPort } from "../kit/ip.ts";
import { harmless, lastResort, type LogFields, type Logger, logtape } from "../kit/logger.ts";
import { assertKnown } from "../kit/pure/options.ts";
import type { Registry } from "../metrics/registry.ts";
import type { ClientTlsOptions } from "../transport/http2.ts";
import { backendOf, type Coordination, raft } from "../coordination/coordination.ts";
import { BALANCE_DELAY_MS } from "../coordination/core/rebalancer.ts";
import type { Profile } from "../coordination/core/state.ts";
import type { Hooks } from "./hooks.ts";
import type { DataProvider } from "./handoff/provider.ts";
import type { ClusterListeners } from "./observe/event_map.ts";
import type { Member } from "../coordination/view.ts";
import {
  fail,
  hooksOf,
  integer,
  listenersOf,
  memberOptions,
  providerOf,
  secretOf,
  text,
} from "./start/option_checks.ts";

export { memberOptions, seedsOf } from "./start/option_checks.ts";

/** What a member says of itself. */
export interface MemberOptions {
  /** Where it stands, such as a data centre: copies are spread over zones. */
  readonly zone?: string;
  /** Its share of partitions beside the others'. 0: it holds none, and still asks and votes. 0 to 1,000. @default {1} */
  readonly weight?: number;
  /** Addresses of its other servers by name. `:9000` gets the own host. */
  readonly services?: Readonly<Record<string, string>>;
  /** Anything else the others should know. 4 KiB in all. */
  readonly metadata?: Readonly<Record<string, string>>;
}

/** Options of a `Cluster`. */
export interface ClusterOptions extends MemberOptions {
  /** The unique name. A member that comes back with its name replaces itself. @default {`host:port`} of this machine */
  readonly name?: string;
  /** Members of other clusters are refused. @default {"default"} */
  readonly clusterName?: string;
  /** Where the others reach this member: `10.0.0.1:8080`, or `:8080` to have the host found. */
  readonly advertiseAddr: string;
  /** Who decides. @default {raft()} */
  readonly coordination?: Coordination;
  /** Finds members, beside the seeds. Needs `minClusterSize`. */
  readonly discovery?: Discovery;
  /** A new cluster begins once `discovery` has found so many: as many as start together. 1 to 1,000. */
  readonly minClusterSize?: number;
  /** For good: a member that gives another number is refused. 1 to 4,096. @default {64} or what the cluster has */
  readonly partitions?: number;
  /** How a key finds its partition, for good. `md5`: as the Go ClusterKit and its clients do. @default {"xxh64"} or what the cluster has */
  readonly hash?: "xxh64" | "md5";
  /** Copies of each partition, the leader's included. Where members differ, the largest number counts. 1 to 7. @default {3} */
  readonly replicas?: number;
  /** So many copies are to be on members that live; others keep their place until they are back. @default {2} or `replicas` */
  readonly minReplicas?: number;
  /** How long a silent member keeps its place: longer than a restart takes. 1,000 to 2^31 ms. @default {60000} or four leases */
  readonly evictAfterMs?: number;
  /**
   * How long membership must be stable before partitions are balanced, so that several joins cause one rebalance. Repairs, drains and
   * `rebalance()` do not wait. The controller's value applies; not with `gossip()`. 0 to 3,600,000 ms. @default {1000}
   */
  readonly rebalanceDelayMs?: number;
  /** How long `close()` and a change of leader wait for hooks. Less than your platform gives after SIGTERM. @default {25000} */
  readonly drainTimeoutMs?: number;
  /** What this member does when partitions come and go. */
  readonly hooks?: Hooks;
  /** Event listeners by event type. They are added before the start, so they also hear this member's own `join` or `up`. @default {{}} */
  readonly listeners?: ClusterListeners;
  /** Carries data that lies in your own files or tables. `replicas` must be given beside it; not with `gossip()`. */
  readonly provide?: DataProvider;
  /** Authenticates members. Line breaks around it are dropped. @default {CLUSTER_SECRET} or none: whoever reaches the port can join */
  readonly secret?: string;
  /** TLS between members: each shows this certificate. */
  readonly tls?: ClientTlsOptions;
  /** Where to write what happens; `false`: nowhere. @default {logtape()} and warnings on the console while LogTape is not configured */
  readonly logger?: Logger | false;
  /** Takes the metrics, too: `new Registry()` of `prom-client`. @default {undefined} only `metricsRoutes()` has them */
  readonly registry?: Registry;
}

const KNOWN: { readonly [Option in keyof Required<ClusterOptions>]: true } = {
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
  drainTimeoutMs: true,
  hooks: true,
  listeners: true,
  provide: true,
  secret: true,
  tls: true,
  logger: true,
  registry: true,
};

/** Options with all values in place. */
export interface ResolvedOptions {
  readonly name: string | undefined;
  readonly clusterName: string;
  /** The host may be missing. */
  readonly advertiseAddr: string;
  readonly coordination: Coordination;
  readonly discovery: Discovery | undefined;
  readonly minClusterSize: number | undefined;
  readonly partitions: number | undefined;
  readonly hash: "xxh64" | "md5" | undefined;
  readonly replicas: number;
  readonly minReplicas: number;
  readonly evictAfterMs: number;
  readonly rebalanceDelayMs: number;
  readonly drainTimeoutMs: number;
  readonly hooks: Hooks;
  readonly listeners: ClusterListeners;
  readonly provide: DataProvider | undefined;
  readonly secret: string | undefined;
  readonly tls: ClientTlsOptions | undefined;
  readonly logger: Logger;
  readonly registry: Registry | undefined;
  readonly member: MemberOptions;
}

/**
 * Checks options and fills in the defaults.
 *
 * @throws {TypeError} When one is missing, unknown or of the wrong kind.
 * @throws {RangeError} When one is out of range. Every message names the option; nothing was started.
 */
export function resolveOptions(options: ClusterOptions): ResolvedOptions {
  if (typeof options !== "object" || options === null) {
    fail("options", "must be an object", options);
  }
  assertKnown("make a member", options, Object.keys(KNOWN));
  const coordination = options.coordination ?? raft();
  const inside = backendOf(coordination);
  if (inside === undefined) {
    fail("coordination", "must be made by raft(), etcd(), gossip() or memory()", coordination);
  }
  if (inside.servers !== undefined && options.clusterName === undefined) {
    fail("clusterName", "must be given with etcd(), which others may use, too", undefined);
  }
  const isOwnWorld = inside.simulatedHost !== undefined;
  if (!isOwnWorld) {
    const split = splitHostPort(String(options.advertiseAddr).replace(/^:/, "0.0.0.0:"));
    if (typeof options.advertiseAddr !== "string" || split?.port === undefined) {
      fail("advertiseAddr", "must be host:port or :port", options.advertiseAddr);
    }
  }
  const { discovery, minClusterSize, hash, tls, logger } = options;
  if (discovery !== undefined && typeof discovery?.discover !== "function") {
    fail("discovery", "must have the method discover", discovery);
  }
  if (discovery !== undefined && minClusterSize === undefined) {
    fail("minClusterSize", "must be given beside 'discovery': how many start together", undefined);
  }
  if (hash !== undefined && hash !== "xxh64" && hash !== "md5") {
    fail("hash", "must be xxh64 or md5", hash);
  }
  const hooks = hooksOf(options, inside);
  const provide = providerOf(options);
  if (provide !== undefined && inside.hasConsensus === false) {
    fail("coordination", "must be etcd() or raft() beside 'provide'", `${coordination.name}()`);
  }
  const { rebalanceDelayMs = inside.hasConsensus === false ? 0 : BALANCE_DELAY_MS } = options;
  if (rebalanceDelayMs !== 0 && inside.hasConsensus === false) {
    fail("rebalanceDelayMs", "must be 0 with gossip(), which rebalances at once", rebalanceDelayMs);
  }
  const replicas = integer("replicas", options.replicas ?? 3, 1, 7);
  const evictAfterMs = integer(
    "evictAfterMs",
    options.evictAfterMs ?? Math.max(60_000, Math.ceil(4 * (inside.leaseMs ?? 0))),
    1_000,
    2 ** 31,
  );
  const name = text("name", options.name);
  // With its life and founding it must fit the 255 bytes of a name in Raft.
  if (new TextEncoder().encode(name).length > 200) {
    fail("name", "must be at most 200 bytes of UTF-8", name);
  }
  return {
    name,
    clusterName: text("clusterName", options.clusterName) ?? "default",
    advertiseAddr: options.advertiseAddr,
    coordination,
    discovery,
    minClusterSize: minClusterSize === undefined
      ? undefined
      : integer("minClusterSize", minClusterSize, 1, 1_000),
    partitions: options.partitions === undefined
      ? undefined
      : integer("partitions", options.partitions, 1, 4_096),
    hash,
    replicas,
    minReplicas: integer("minReplicas", options.minReplicas ?? Math.min(2, replicas), 1, replicas),
    evictAfterMs,
    rebalanceDelayMs: integer("rebalanceDelayMs", rebalanceDelayMs, 0, 3_600_000),
    drainTimeoutMs: integer("drainTimeoutMs", options.drainTimeoutMs ?? 25_000, 0, 2 ** 31),
    hooks,
    listeners: listenersOf(options),
    provide,
    secret: secretOf(options),
    tls,
    logger: logger === false ? SILENT : harmless(logger ?? defaultLogger(isOwnWorld)),
    registry: options.registry,
    member: memberOptions(options),
  };
}

const SILENT: Logger = Object.freeze({ debug() {}, info() {}, warn() {}, error() {} });

/** A test makes its own trouble, and hears only of errors. */
function defaultLogger(isTest: boolean): Logger {
  const logger = logtape();
  const loud = (level: "warn" | "error") => (message: string, fields: LogFields = {}) => {
    logger[level](message, fields);
    lastResort(level, message, fields);
  };
  return { ...logger, ...(!isTest && { warn: loud("warn") }), error: loud("error") };
}

/** What a member says of itself to the others, once it is known where it is reached. */
export function profileOf(
  { replicas, minReplicas, hooks, provide, member }: ResolvedOptions,
  addr: string,
  durable: boolean,
): Profile {
  const { zone, weight = 1, services = {}, metadata = {} } = member;
  const { host } = splitHostPort(addr)!;
  const whole = Object.entries(services).map(([name, at]) => [
    name,
    at.startsWith(":") ? hostPort(host, Number(at.slice(1))) : at,
  ]);
  return {
    addr,
    ...(zone !== undefined && { zone }),
    weight,
    services: Object.fromEntries(whole),
    metadata,
    replicas,
    minReplicas,
    copies: hooks.partitionAssigned !== undefined || provide !== undefined,
    durable,
  };
}

/** A member before its start, as it will look. */
export function restingMember({ member }: ResolvedOptions, name: string, addr: string): Member {
  const { zone, weight = 1, services = {}, metadata = {} } = member;
  return Object.freeze({ name, addr, self: true, live: false, zone, weight, services, metadata });
}

/** All options as they hold, without secrets. */
export function configOf(
  options: ResolvedOptions,
  now: {
    readonly name: string;
    readonly addr: string;
    readonly partitions: number;
    readonly hash?: string | undefined;
  },
): Readonly<Record<string, unknown>> {
  const { coordination, tls, secret, logger: _, registry: __, hooks, provide, ...others } = options;
  const { member, discovery, listeners, ...rest } = others;
  return Object.freeze({
    ...rest,
    weight: 1,
    ...member,
    leaseMs: backendOf(coordination)!.leaseMs,
    hash: now.hash || (rest.hash ?? "xxh64"),
    name: now.name,
    advertiseAddr: now.addr,
    partitions: now.partitions || rest.partitions,
    coordination: coordination.name,
    discovery: discovery?.source,
    hooks: Object.keys(hooks),
    listeners: Object.keys(listeners),
    provide: provide !== undefined,
    tls: tls !== undefined,
    secret: secret !== undefined,
  });
}
