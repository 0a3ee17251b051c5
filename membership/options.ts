/**
 * Node options and their validation.
 *
 * @module
 */
import { synchronous } from "../kit/pure/synchronous.ts";
import { hostPort, isUnspecified, parseIp, splitHostPort } from "../kit/pure/ip.ts";
import type { Discovery } from "../discovery/discovery.ts";
import type { DnsResolver } from "../discovery/dns_resolver.ts";
import type { Address, GossipStrategy } from "../gossip/strategy.ts";
import type { Prng } from "../kit/pure/prng.ts";
import { swim } from "../gossip/swim/swim.ts";
import type { Registry } from "../metrics/registry.ts";
import { checkTags, type TagsInit } from "../gossip/tags.ts";
import { checkLocalWeight, checkShardByTags, type ShardByTags } from "./view/tag_sharding.ts";
import type { PeerState, Tags } from "../shard/peer.ts";
import { ring } from "../shard/ring.ts";
import type { Algorithm } from "../shard/placement.ts";
import { http2 } from "../transport/http2.ts";
import type { ClientTlsOptions, Hono } from "../transport/http2.ts";
import { checkClientTls } from "../transport/tls/credentials.ts";
import type { Transport } from "../transport/transport.ts";
import { readAddress } from "../kit/addresses.ts";
import { cryptoRandom } from "../kit/random.ts";
import { systemClock } from "../kit/clock.ts";
import type { Clock } from "../kit/clock.ts";
import { harmless, logtape, SILENT } from "../kit/logger.ts";
import type { Logger } from "../kit/logger.ts";
import { shown } from "../kit/pure/words.ts";
import { assertKnown } from "../kit/pure/options.ts";
import { assertFunction, assertOptions, assertRange } from "../kit/pure/arguments.ts";
import {
  checkSecretOptions,
  type SecretOptions,
  type Secrets,
} from "../transport/secure/secret_options.ts";

/** A transport, perhaps one that is mounted in a server. */
export interface NodeTransport extends Transport {
  /** The routes to mount, for a transport that lives in the user's HTTP server. */
  routes?(): Hono;
}

/** Limits on the resources that peers and slow networks can consume. */
export interface NodeLimits {
  /**
   * Maximum time that {@link Node.stop} waits for the leave message to spread, also capped by
   * `leaveTimeoutMs` of `swim()`. 0 to 600,000 ms.
   *
   * @default {5000}
   */
  readonly leaveTimeoutMs?: number;
  /**
   * Timeout for reading the request of an inbound exchange. 1 to 600,000 ms.
   *
   * @default {2000} or the `streamTimeoutMs` of `swim()` or `scuttlebutt()`
   */
  readonly requestTimeoutMs?: number;
  /**
   * Maximum total duration of an inbound exchange. 1 to 600,000 ms.
   *
   * @default {10000} or twice the protocol's request timeout, if that is larger
   */
  readonly acceptedTimeoutMs?: number;
  /** Maximum open inbound exchanges; more are refused. 1 to 65,536. @default {128} */
  readonly maxAcceptedExchanges?: number;
  /** Maximum packets queued for the protocol core; more are dropped and counted. 1 to 1,048,576. @default {1024} */
  readonly maxWaitingPackets?: number;
}

/** Options of {@link Node}. */
export interface NodeOptions extends SecretOptions {
  /**
   * The node's unique name: 1 to 255 bytes of UTF-8 without control characters. A node that
   * restarts with the same name replaces its previous generation, even at another address. Required
   * unless the protocol generates names: `scuttlebutt()` picks nine random characters for each new
   * node.
   */
  readonly name?: string;
  /**
   * Where peers reach the node: `10.0.0.1:8080`, `[2001:db8::1]:8080` or `app-0.app:8080`. `advertiseAddress` of
   * `@ck/cluster/advertise` finds it. A host name is resolved once, when the node starts, and peers
   * see the IP address.
   */
  readonly advertiseAddr: Address;
  /**
   * The cluster name, at most 255 bytes of UTF-8. Traffic with another name is rejected first, so
   * two clusters cannot merge by accident. Pass `""` explicitly for no name.
   */
  readonly clusterName: string;
  /** The gossip protocol. @default {swim()} */
  readonly gossip?: GossipStrategy;
  /** The key placement algorithm, run when {@link Node.sharder} is read, and once on sample names to compare it with those of peers. @default {ring({ tokens: 512 })} */
  readonly sharder?: Algorithm;
  /** The initial tags: strings of at most 512 bytes together, as JSON. See {@link Node.setTags}. @default {{}} */
  readonly tags?: TagsInit;
  /** Makes {@link Node.sharder} select, weigh and zone peers by their tags. @default {undefined} it ignores tags */
  readonly shardByTags?: ShardByTags;
  /** The transport. It is closed with the node and cannot serve another. @default {http2({ tls })} */
  readonly transport?: NodeTransport;
  /** TLS of the default transport towards peers; not together with `transport`. @default {undefined} cleartext */
  readonly tls?: ClientTlsOptions;
  /** Finds peers at every start and rejoin round. @default {undefined} only the addresses given to start */
  readonly discovery?: Discovery;
  /** Resolves host names in `advertiseAddr` and among the addresses given to {@link Node.start}. @default {systemResolver()} */
  readonly resolver?: DnsResolver;
  /**
   * The destination of log lines; `false` disables logging.
   *
   * @default {logtape()} LogTape's category `["@ck/cluster"]`. Until the program loads LogTape, problems are logged to the console; with
   * `logger: logtape()` they are not
   */
  readonly logger?: Logger | false;
  /** The registry for the node's metrics. Each node needs its own. @default {new Registry()} */
  readonly registry?: Registry;
  /** Bounds on resources. */
  readonly limits?: NodeLimits;
  /**
   * Interval between rejoin rounds, ± 10 %. While the node is alone, it backs off from one second to
   * this value. 100 to 86,400,000 ms; `Infinity` disables rejoining. @default {60000}
   */
  readonly rejoinIntervalMs?: number;
  /**
   * Maximum addresses joined at once, chosen at random. It does not limit the cluster size, since one
   * response lists all members. 1 to 1,000. @default {5}
   */
  readonly maxJoinPeers?: number;
  /** Members, including this node, required for admission. 1 to 1,000,000. @default {1} */
  readonly minClusterSize?: number;
  /** Time from the first start until the node is admitted regardless of size. 0 to 2,592,000,000 ms. @default {undefined} never */
  readonly waitTimeoutMs?: number;
  /**
   * The generation of this name; a higher one supersedes a lower one. A non-negative safe integer
   * that never decreases across restarts, such as a persisted counter or a timestamp.
   *
   * @default {Date.now()} when the node is created; 1 for a generated name
   */
  readonly generation?: number;
  /** Monotonic time. Not the time of the transport, which has its own. @default {systemClock()} */
  readonly clock?: Clock;
  /** Randomness. @default {cryptoRandom()} */
  readonly random?: Prng;
}

/** {@link NodeOptions}, checked and complete. */
export interface ResolvedNodeOptions extends
  Secrets,
  Omit<
    Required<NodeOptions>,
    "discovery" | "resolver" | "tls" | "waitTimeoutMs" | "registry" | keyof Secrets | "shardByTags"
  > {
  readonly tags: Tags;
  readonly shardByTags: ShardByTags | undefined;
  readonly limits: Required<NodeLimits>;
  readonly logger: Logger;
  readonly discovery: Discovery | undefined;
  readonly resolver: DnsResolver | undefined;
  readonly registry: Registry | undefined;
  readonly waitTimeoutMs: number | undefined;
  /** Whether warnings may fall back to the console, because no logger was given. */
  readonly usesConsole: boolean;
}

const known: { readonly [Option in keyof Required<NodeOptions>]: true } = {
  name: true,
  advertiseAddr: true,
  clusterName: true,
  gossip: true,
  sharder: true,
  tags: true,
  shardByTags: true,
  transport: true,
  tls: true,
  secret: true,
  acceptedSecrets: true,
  discovery: true,
  resolver: true,
  logger: true,
  registry: true,
  limits: true,
  rejoinIntervalMs: true,
  maxJoinPeers: true,
  minClusterSize: true,
  waitTimeoutMs: true,
  generation: true,
  clock: true,
  random: true,
};

const knownLimits: {
  readonly [Limit in keyof Required<NodeLimits>]: readonly [number, number, number];
} = {
  leaveTimeoutMs: [0, 600_000, 5_000],
  requestTimeoutMs: [1, 600_000, 2_000],
  acceptedTimeoutMs: [1, 600_000, 10_000],
  maxAcceptedExchanges: [1, 65_536, 128],
  maxWaitingPackets: [1, 1_048_576, 1_024],
};

/**
 * Validates node options and applies defaults. Creates the transport only after validation
 * succeeds.
 *
 * @throws {TypeError} When an option is missing, unknown, of the wrong kind, or contradicts another.
 * @throws {RangeError} When an option is outside its range. Every message names the option; nothing was started.
 */
export function resolveNodeOptions(options: NodeOptions): ResolvedNodeOptions {
  assertOptions("create a node", options, Object.keys(known));
  const advertiseAddr = checkAdvertiseAddr(options.advertiseAddr);
  const clusterName = text("clusterName", options.clusterName, 0);

  if (options.random !== undefined) assertFunction("create a node", "random", options.random);
  const gossip = checkGossip(options.gossip) ?? swim();
  const random = options.random ?? cryptoRandom();
  const generated = options.name === undefined
    ? synchronous(gossip.newName?.(random), "newName()")
    : undefined;
  const name = text("name", generated ?? options.name, 1);
  const sharder = methods("sharder", options.sharder, ["place"]) ?? ring({ tokens: 512 });
  const tags = checkTags("create a node", options.tags === undefined ? {} : options.tags);
  const shardByTags = options.shardByTags === undefined
    ? undefined
    : checkShardByTags(options.shardByTags, sharder);
  checkLocalWeight("create a node", tags, shardByTags);
  const discovery = methods("discovery", options.discovery, ["discover"]);
  const resolver = methods("resolver", options.resolver, ["resolve4", "resolve6"]);
  const logger = options.logger === false ? SILENT : harmless(
    methods("logger", options.logger, ["debug", "info", "warn", "error"]) ?? logtape(),
  );
  const registry = methods("registry", options.registry, ["registerMetric", "metrics"]);
  const clock = methods("clock", options.clock, ["now", "setTimer"]) ?? systemClock();
  const ofProtocol = protocolLimits(gossip);
  const limits: Record<string, number> = {};
  const { limits: given = {} } = options;
  if (typeof given !== "object" || given === null || Array.isArray(given)) {
    fail(TypeError, "limits", "must be an object", given);
  }
  assertKnown("create a node", given, Object.keys(knownLimits), "limits.");
  for (const [limit, [min, max, byDefault]] of Object.entries(knownLimits)) {
    const { [limit as keyof NodeLimits]: value = ofProtocol[limit] ?? byDefault } = given;
    limits[limit] = integer(`limits.${limit}`, value, min, max);
  }

  // Only undefined selects a default; null is invalid.
  const { rejoinIntervalMs = 60_000, maxJoinPeers = 5, minClusterSize = 1 } = options;
  if (rejoinIntervalMs !== Infinity) integer("rejoinIntervalMs", rejoinIntervalMs, 100, 86_400_000);
  integer("maxJoinPeers", maxJoinPeers, 1, 1_000);
  integer("minClusterSize", minClusterSize, 1, 1_000_000);
  if (options.waitTimeoutMs !== undefined) {
    integer("waitTimeoutMs", options.waitTimeoutMs, 0, 2_592_000_000);
  }
  const { generation = generated === undefined ? Date.now() : 1 } = options;
  integer("generation", generation, 0, Number.MAX_SAFE_INTEGER - 1);

  const secrets = checkSecretOptions("create a node", options);
  const custom = methods("transport", options.transport, ["serve", "send", "dial", "close"]);
  if (custom !== undefined && options.tls !== undefined) {
    throw new TypeError(
      "Cannot create a node as 'tls' belongs to the default transport: give it to the one in 'transport'",
    );
  }
  const transport = custom ?? defaultTransport(options.tls);

  return Object.freeze({
    name,
    advertiseAddr,
    clusterName,
    gossip,
    sharder,
    tags,
    shardByTags,
    ...secrets,
    transport,
    discovery,
    resolver,
    logger,
    usesConsole: options.logger === undefined,
    registry,
    limits: Object.freeze(limits) as unknown as Required<NodeLimits>,
    rejoinIntervalMs,
    maxJoinPeers,
    minClusterSize,
    waitTimeoutMs: options.waitTimeoutMs,
    generation,
    clock,
    random,
  });
}

/**
 * Checks a state that a caller asks for.
 *
 * @throws {RangeError} When there is no such state.
 */
export function checkState(state: PeerState): void {
  if (state !== "viewer" && state !== "participant" && state !== "terminating") {
    throw new RangeError(
      `Cannot change the state as it must be viewer, participant or terminating: current value is ${
        shown(state)
      }`,
    );
  }
}

/** The usual mistake is `gossip()`, which the root module exports for a `Cluster`. */
function checkGossip(value: GossipStrategy | undefined): GossipStrategy | undefined {
  if (value === undefined || typeof value?.create === "function") return value;
  const { name } = Object(value);
  const current = typeof value === "function"
    ? "a function, which you may have meant to call"
    : name === "gossip"
    ? "gossip(), which is a 'coordination' of Cluster.join()"
    : shown(value);
  throw new TypeError(
    `Cannot create a node as 'gossip' must be swim(), scuttlebutt() or a strategy with the method create: current value is ${current}`,
  );
}

function protocolLimits({ exchangeTimeoutMs }: GossipStrategy): Readonly<Record<string, number>> {
  if (exchangeTimeoutMs === undefined) return {};
  const within = (ms: number) => Math.min(600_000, Math.max(1, Math.ceil(ms)));
  const requestTimeoutMs = within(exchangeTimeoutMs);
  const acceptedTimeoutMs = within(Math.max(10_000, 2 * exchangeTimeoutMs));
  return { requestTimeoutMs, acceptedTimeoutMs };
}

function defaultTransport(tls: ClientTlsOptions | undefined): NodeTransport {
  if (tls === undefined) return http2();
  if (typeof tls !== "object" || tls === null) fail(TypeError, "tls", "must be an object", tls);
  checkClientTls(tls, "create a node");
  return http2({ tls });
}

function checkAdvertiseAddr(value: unknown): Address {
  const split = typeof value === "string" ? splitHostPort(value) : undefined;
  if (split === undefined) {
    fail(TypeError, "advertiseAddr", "must be host:port with a port from 1 to 65535", value);
  }
  if (split.port === undefined) fail(TypeError, "advertiseAddr", "must have a port", value);
  if (split.host.includes("%")) {
    fail(TypeError, "advertiseAddr", "must be without a zone, which peers cannot know", value);
  }
  const ip = parseIp(split.host);
  if (ip === undefined) {
    const read = { action: "create a node", subject: "'advertiseAddr'", hasDefaultPort: false };
    return hostPort(readAddress(value, read).host, split.port);
  }
  if (isUnspecified(ip)) {
    fail(RangeError, "advertiseAddr", "must be an address that peers can dial", value);
  }
  return hostPort(ip.text, split.port);
}

function text(option: string, value: unknown, minBytes: number): string {
  if (typeof value !== "string") fail(TypeError, option, "must be given as a string", value);
  if (!value.isWellFormed()) fail(RangeError, option, "must be well-formed Unicode", value);
  const bytes = new TextEncoder().encode(value).length;
  if (bytes < minBytes || bytes > 255) {
    fail(RangeError, option, `must have ${minBytes} to 255 bytes of UTF-8`, value);
  }
  // deno-lint-ignore no-control-regex
  if (/[\u0000-\u001f\u007f-\u009f\u2028\u2029]/.test(value)) {
    fail(RangeError, option, "must not contain control characters", value);
  }
  return value;
}

function integer(option: string, value: unknown, min: number, max: number): number {
  if (typeof value !== "number") fail(TypeError, option, "must be a number", value);
  assertRange("create a node", option, value, { type: "integer", min, max });
  return value;
}

function methods<T>(option: string, value: T | undefined, names: readonly string[]): T | undefined {
  if (value === undefined) return undefined;
  const missing = typeof value !== "object" && typeof value !== "function" || value === null
    ? names
    : names.filter((name) => typeof (value as Record<string, unknown>)[name] !== "function");
  if (missing.length > 0) {
    fail(
      TypeError,
      option,
      `must have the method${missing.length > 1 ? "s" : ""} ${missing.join(", ")}`,
      value,
    );
  }
  return value;
}

function fail(
  Class: TypeErrorConstructor | RangeErrorConstructor,
  option: string,
  rule: string,
  value: unknown,
): never {
  throw new Class(`Cannot create a node as '${option}' ${rule}: current value is ${shown(value)}`);
}
