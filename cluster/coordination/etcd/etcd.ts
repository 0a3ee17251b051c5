/**
 * The `etcd()` strategy. Its implementation loads when a member starts.
 *
 * @module
 */
import { dirOption } from "../dir_option.ts";
import { assertKnown, misuse } from "../../../kit/pure/options.ts";
import type { ClientTlsOptions } from "../../../transport/http2.ts";
import { type Coordination, coordination, memberPlaces } from "../coordination.ts";
import type { FollowOptions } from "../external/follow.ts";
import { assertRange } from "../../../kit/pure/arguments.ts";
import { timingOf } from "../core/timing.ts";
import { loadModule } from "../../../kit/load_module.ts";

/** Options of {@link etcd}. */
export interface EtcdOptions {
  /**
   * Client URLs of the members of one etcd; an entry may hold several, with commas. Without a scheme: `https` if there is `tls`, else `http`,
   * and port 2379 unless one is given. @default {["http://127.0.0.1:2379"]}
   */
  readonly endpoints?: readonly string[];
  /**
   * The key prefix, to which the cluster name is appended. Up to 200 characters.
   *
   * @default {"/clusterkit"}
   */
  readonly prefix?: string;
  /**
   * An etcd user with read and write access to the prefix.
   *
   * @default {undefined} no authentication
   */
  readonly username?: string;
  /** That user's password. It is never shown. */
  readonly password?: string;
  /**
   * TLS for connections to etcd. TLS between members is an option of the member.
   *
   * @default {undefined} the runtime's authorities
   */
  readonly tls?: ClientTlsOptions;
  /**
   * A persistent directory, one per member, for the data of stores and objects.
   * `false` keeps all in memory. A member beyond loopback must choose.
   *
   * @default {CK_DIR} which may be `false`; on loopback, memory
   */
  readonly dir?: string | false;
  /**
   * After a crash, keys have a new leader within twice this.
   * 500 to 60,000 ms. Below 5,000, an election in etcd may outlast the lease, and leaders pause until it is over.
   *
   * @default {5000}
   */
  readonly leaseMs?: number;
  /**
   * Whether the cluster refuses a process with another secret even while all members are stopped. A
   * running cluster always does. The start fails with the reason `otherSecret`. To change a pinned
   * secret, list the old one in `acceptedSecrets`.
   *
   * @default {false}
   */
  readonly pinSecret?: boolean;
}

const ACTION = "coordinate by etcd";
const STRING_OPTIONS = ["prefix", "username", "password"] as const;

/**
 * Coordinates through etcd 3.4 or later. Members discover each other there, and any number may join
 * or leave at once. `clusterName` is required, since etcd may be shared. Startup waits while etcd
 * is unavailable, and fails with the reason `etcdRefused` if it denies access.
 *
 * @example Usage
 * ```ts
 * import { Cluster, etcd } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = etcd({ endpoints: ["http://127.0.0.1:2379"] });
 * await using cluster = new Cluster({ clusterName: "shop", advertiseAddr: ":8080", coordination });
 * assertEquals(cluster.config.coordination, "etcd"); // `start()` connects
 * ```
 *
 * @throws {TypeError} When an option is unknown or of the wrong kind.
 * @throws {RangeError} When a time is out of range.
 */
export function etcd(options: EtcdOptions = {}): Coordination {
  assertKnown(
    ACTION,
    options,
    ["endpoints", ...STRING_OPTIONS, "dir", "tls", "leaseMs", "pinSecret"],
    "",
    memberPlaces(),
  );
  const {
    prefix = "/clusterkit",
    username,
    password,
    tls,
    leaseMs = 5_000,
    pinSecret = false,
  } = options;
  const chosenDir = dirOption(ACTION, options.dir);
  const dir = chosenDir || undefined;
  if (typeof pinSecret !== "boolean") fail("'pinSecret' must be true or false", pinSecret);
  for (const name of STRING_OPTIONS) {
    const value = options[name];
    if (value === undefined || (typeof value === "string" && value !== "")) continue;
    fail(`'${name}' must be a string`, value === "" ? "empty" : `of type ${typeof value}`);
  }
  if (!/^\P{C}{1,200}$/u.test(prefix)) {
    fail("'prefix' must have up to 200 printable characters", JSON.stringify(prefix.slice(0, 220)));
  }
  if ((username === undefined) !== (password === undefined)) {
    fail("'username' and 'password' must be given together", "one of them");
  }
  if (tls !== undefined) assertTls(tls);
  assertRange(ACTION, "leaseMs", leaseMs, { type: "number", min: 500, max: 60_000 });
  const urls = urlsOf(options);
  const endpoints = [...new Set(urls.map(({ origin }) => origin))];
  const gateway = { endpoints, username, password, tls, timeoutMs: timingOf(leaseMs).etcdCallMs };
  return coordination("etcd", {
    durable: dir !== undefined,
    plainOptions() {
      if (tls?.certificates === undefined) return { ...options, dir: chosenDir };
      throw new TypeError(
        "Cannot join with 'thread' as etcd's 'tls.certificates' cannot cross threads: pass 'ca', 'cert' and 'key' instead",
      );
    },
    dir,
    isMemoryChosen: chosenDir === false,
    leaseMs,
    // Only remote servers imply that members are remote too, and on which network.
    servers: urls.filter(({ hostname }) => !/^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname))
      .map(({ hostname, port }) => `${hostname}:${port || 2379}`),
    load: async () => {
      const { etcdKeyValue, ExternalStrategy, EtcdGateway, keysOf } = await loadModule(
        "cluster/coordination/etcd/mod",
        () => import("./mod.ts"),
      );
      const disk = dir === undefined ? undefined : await loadModule(
        "cluster/coordination/storage/disk_storage",
        () => import("../storage/disk_storage.ts"),
      );
      return (strategyOptions) => {
        const { name, isUnnamed = false, clusterName, logger } = strategyOptions;
        return new ExternalStrategy({
          ...strategyOptions,
          leaseMs,
          pinSecret,
          keyValue: etcdKeyValue(
            new EtcdGateway({ ...gateway, notice: (message) => logger.info(message) }),
          ),
          keys: keysOf(prefix, clusterName),
          stores: disk && new disk.DiskStorage({ directory: dir!, name, isUnnamed, clusterName }),
        });
      };
    },
  }, {
    // For the client, which imports nothing of etcd.
    [Symbol.for("@ck/cluster follow")]: async (options: FollowOptions) => {
      const { etcdKeyValue, follow, EtcdGateway, keysOf } = await loadModule(
        "cluster/coordination/etcd/mod",
        () => import("./mod.ts"),
      );
      const keys = keysOf(prefix, options.clusterName);
      await follow({ keyValue: etcdKeyValue(new EtcdGateway(gateway)), keys, leaseMs }, options);
    },
  });
}

function assertTls(tls: ClientTlsOptions): void {
  if (typeof tls !== "object" || tls === null) {
    fail("'tls' must be an object", `of type ${typeof tls}`);
  }
  const pems = ["ca", "cert", "key"] as const;
  assertKnown(ACTION, tls, [...pems, "certificates", "serverName", "rejectUnauthorized"]);
  for (const name of pems) {
    if (tls[name] === undefined || String(tls[name]).includes("-----BEGIN ")) continue;
    fail(`'tls.${name}' must be the text of a PEM file, and not its path`, "no such text");
  }
  if ((tls.cert === undefined) !== (tls.key === undefined)) {
    fail("'tls.cert' and 'tls.key' must be given together", "one of them");
  }
}

function urlsOf({ endpoints = ["127.0.0.1"], tls }: EtcdOptions): readonly URL[] {
  if (!Array.isArray(endpoints) || endpoints.some((one) => typeof one !== "string")) {
    fail("'endpoints' must be a list of strings", "something else");
  }
  if (endpoints.some((one) => one.includes("@"))) {
    fail("'endpoints' must not name a user: use 'username' and 'password'", "a URL with @");
  }
  const texts = endpoints.join().split(/[\s,]+/).filter((text) => text !== "");
  if (texts.length === 0) fail("'endpoints' must name at least one", "empty");
  return texts.map((text) => {
    const whole = text.includes("://")
      ? text
      : `${tls ? "https" : "http"}://${text}${/:\d+\/?$/.test(text) ? "" : ":2379"}`;
    const url = URL.canParse(whole) ? new URL(whole) : undefined;
    if (url === undefined || !/^https?:$/.test(url.protocol) || url.href !== `${url.origin}/`) {
      fail("each of 'endpoints' must be like http://host:2379", text);
    }
    if (tls && url.protocol === "http:") fail("'endpoints' must be https beside 'tls'", text);
    return url;
  });
}

function fail(rule: string, value: unknown): never {
  throw new TypeError(misuse(ACTION, rule, value));
}
