/**
 * The `postgres()` strategy. Its implementation loads when a member starts.
 *
 * @module
 */
import { dirOption } from "../dir_option.ts";
import { assertKnown, misuse } from "../../../kit/pure/options.ts";
import { type Coordination, coordination, memberPlaces } from "../coordination.ts";
import { isPgPool, type PostgresPool } from "./pool.ts";
import { remoteServersOf, tlsRemedy } from "./server_address.ts";
import { assertRange } from "../../../kit/pure/arguments.ts";
import { loadModule } from "../../../kit/load_module.ts";

/** Options of {@link postgres} for an application that has no pool to pass. */
export interface PostgresUrlOptions extends Omit<PostgresOptions, "pool"> {
  /**
   * The URL of the primary, such as `postgres://app:password@db/shop`, in the syntax of the package
   * `pg`, which must be installed, and with libpq's `sslrootcert=system`. It is never shown.
   * `undefined`, as from an unset variable, throws. With a remote database, the start fails unless the URL
   * has an `sslmode` or `PGSSLMODE` is set; `disable` chooses no TLS.
   */
  readonly connectionString: string | undefined;
}

/** Options of {@link postgres}. */
export interface PostgresOptions {
  /**
   * A `Pool` of the `pg` package, connected to the primary. A member opens up to three private
   * connections with its options, password and `connect` listeners. From any other kind of pool it
   * borrows them, with a warning; end such a pool after the member has closed.
   */
  readonly pool: PostgresPool;
  /**
   * `name` or `schema.name`, of letters, digits and underscores, and case-sensitive. The table is
   * created if it is missing, without grants to `PUBLIC` or a data API's visitors. Clusters with
   * different names can share it. Without a schema, a member uses the table that holds its cluster, or
   * else the role's default `search_path`.
   *
   * @default {"ck_cluster"}
   */
  readonly table?: string;
  /**
   * Stores the data of stores, queues, objects, jobs and locks in the table `<table>_data`, so that it
   * survives the loss of all members. Writes wait for the database, and memory serves all reads.
   * `minReplicas` then defaults to 1. It excludes `dir`, and cannot be switched off again.
   *
   * @default {false} on loopback; beyond it, this or `dir` must be given
   */
  readonly persist?: boolean;
  /**
   * A persistent directory, one per member, for the data of stores and objects.
   * `false` keeps all in memory. A member beyond loopback must choose.
   *
   * @default {CK_DIR} which may be `false`; on loopback, memory
   */
  readonly dir?: string | false;
  /**
   * After a crash, keys have a new leader within twice this. 500 to 60,000 ms. Leaders pause when
   * the database does not respond for over half of it.
   *
   * @default {2500}
   */
  readonly leaseMs?: number;
  /**
   * Whether the cluster refuses a process with another secret even while all members are stopped. A
   * running cluster always does. The start fails with the reason `otherSecret`. To change a pinned
   * secret, list the old one in `acceptedSecrets`.
   *
   * @default {true} with `connectionString`, and `false` with `pool`
   */
  readonly pinSecret?: boolean;
}

const ACTION = "coordinate by PostgreSQL";
const SHARED_POOL =
  "'pool' is not a plain pg.Pool, so this member borrows up to three of its connections. " +
  "The application can deadlock when it exhausts that pool, and values can reach PostgreSQL's log: pass 'connectionString' or a pg.Pool";
const TABLE = /^([a-z_]\w{0,62}\.)?[a-z_]\w{0,62}$/i;

/**
 * Coordinates through a PostgreSQL table, also behind PgBouncer in transaction mode. Members discover
 * each other there and need no majority, so one of two can fail. `clusterName` is required, since
 * the database may be shared. Startup waits while the database is unavailable, and fails with the
 * reason `postgresRefused` if it denies access, or if the settings can never work.
 *
 * @example Usage
 * ```ts
 * import { Cluster, postgres } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = postgres({ connectionString: "postgres://app@127.0.0.1/shop" });
 * await using cluster = new Cluster({ clusterName: "shop", advertiseAddr: ":8080", coordination });
 * assertEquals(cluster.config.coordination, "postgres"); // `start()` connects
 * ```
 *
 * @throws {TypeError} When an option is unknown or of the wrong kind.
 * @throws {RangeError} When `leaseMs` is out of range, or a shared pool allows too few connections.
 */
export function postgres(options: PostgresOptions | PostgresUrlOptions): Coordination {
  // Checked first, so that `postgres(pool)` and `postgres(url)` get its message.
  const source = sourceOf(options ?? {});
  const isUrl = typeof source === "string";
  const isShared = !isUrl && !isPgPool(source);
  assertKnown(
    ACTION,
    options,
    [
      "connectionString",
      "pool",
      "table",
      "persist",
      "dir",
      "leaseMs",
      "pinSecret",
    ],
    "",
    { ...memberPlaces(), ssl: "belongs to the pool; in the URL, use sslmode and sslrootcert" },
  );
  const { table = "ck_cluster", leaseMs = 2_500 } = options;
  if (typeof table !== "string" || !TABLE.test(table)) {
    const rule = "'table' must be name or schema.name, each up to 63 letters, digits and _";
    throw new TypeError(misuse(ACTION, rule, table));
  }
  const chosenDir = dirOption(ACTION, options.dir);
  const dir = chosenDir || undefined;
  assertRange(ACTION, "leaseMs", leaseMs, { type: "number", min: 500, max: 60_000 });
  const { persist = false, pinSecret = isUrl } = options;
  for (const [name, value] of Object.entries({ persist, pinSecret })) {
    if (typeof value === "boolean") continue;
    throw new TypeError(misuse(ACTION, `'${name}' must be true or false`, value));
  }
  if (persist && dir !== undefined) {
    throw new TypeError(
      misuse(ACTION, "'dir' and CK_DIR must be unset or false with 'persist'", dir),
    );
  }
  if (persist && table.split(".").at(-1)!.length > 58) {
    throw new TypeError(
      misuse(ACTION, "the name in 'table' must have at most 58 characters with 'persist'", table),
    );
  }
  const [max, needed] = [isShared ? source.options?.max ?? Infinity : Infinity, persist ? 3 : 2];
  if (max < needed) {
    throw new RangeError(misuse(ACTION, `the pool's 'max' must be at least ${needed}`, max));
  }
  const missingChoice = isUrl ? tlsRemedy(source) : undefined;
  return coordination("postgres", {
    missingChoice,
    durable: dir !== undefined,
    plainOptions() {
      if (isUrl) return { ...options, dir: chosenDir };
      throw new TypeError(
        "Cannot join with 'thread' as 'pool' cannot cross threads: pass 'connectionString' to postgres() instead",
      );
    },
    persists: persist,
    dir,
    isMemoryChosen: !persist && dir === undefined && (chosenDir ?? options.persist) === false,
    leaseMs,
    servers: remoteServersOf(isUrl ? { connectionString: source } : source.options),
    load: async () => {
      if (missingChoice) {
        throw new TypeError(`Cannot start as a setting is missing. ${missingChoice}`);
      }
      const { ExternalStrategy, keysOf, poolOf, PostgresKeyValue, PostgresStorage } =
        await loadModule("cluster/coordination/postgres/mod", () => import("./mod.ts"));
      const pool = isUrl ? await poolOf(source) : source;
      const disk = dir === undefined ? undefined : await loadModule(
        "cluster/coordination/storage/disk_storage",
        () => import("../storage/disk_storage.ts"),
      );
      return (strategyOptions) => {
        const { name, isUnnamed = false, clusterName, clock, logger } = strategyOptions;
        if (isShared) logger.warn(SHARED_POOL);
        const keys = keysOf("", clusterName);
        const keyValue = new PostgresKeyValue({
          pool,
          table,
          prefix: keys.prefix,
          persists: persist,
          clock,
          leaseMs,
        });
        return new ExternalStrategy({
          ...strategyOptions,
          leaseMs,
          pinSecret,
          keyValue,
          storage: persist ? new PostgresStorage(keyValue, clusterName) : undefined,
          keys,
          stores: disk && new disk.DiskStorage({ directory: dir!, name, isUnnamed, clusterName }),
        });
      };
    },
  });
}

/** No message shows a value, which may contain a password. */
function sourceOf(options: Partial<PostgresOptions & PostgresUrlOptions>): string | PostgresPool {
  const { pool, connectionString } = options;
  const error = (rule: string): TypeError => new TypeError(`Cannot ${ACTION} as ${rule}`);
  if (pool === undefined && Object.hasOwn(options, "connectionString")) {
    if (
      typeof connectionString === "string" && /^([a-z][\w+]*:)?\//i.test(connectionString.trim())
    ) {
      if (!hasMisplacedHost(connectionString.trim())) return connectionString.trim();
      throw error(
        "'connectionString' is malformed: begin it with postgres://, and percent-encode special characters in its user and password",
      );
    }
    throw error(
      `'connectionString' must be a URL like postgres://user:password@host/database${
        connectionString ? "" : ": it is empty or undefined"
      }`,
    );
  }
  if (connectionString !== undefined) {
    throw error("'connectionString' and 'pool' exclude each other");
  }
  if (typeof pool?.connect === "function" && typeof pool.totalCount === "number") return pool;
  throw error(
    "'pool' must be a Pool of the package pg: use postgres({ connectionString }) or postgres({ pool: new pg.Pool(…) })",
  );
}

/**
 * Whether `@host/` follows the URL's authority, as after a `/`, `?` or `#` in the password. Errors would
 * then quote part of the password as the host or the database.
 */
function hasMisplacedHost(text: string): boolean {
  if (!/^postgres/i.test(text) || !URL.canParse(text)) return false;
  const { pathname, search, hash } = new URL(text);
  return [pathname, search.split("=")[0]!, hash].some((part) => /@[^/@]+\//.test(part));
}
