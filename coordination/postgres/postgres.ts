/**
 * The `postgres()` strategy. Its implementation loads when a member starts.
 *
 * @module
 */
import { memberVariable } from "../../kit/environment.ts";
import { readVariable } from "../../kit/environment.ts";
import { hostPort, isLoopback, parseIp } from "../../kit/pure/ip.ts";
import { assertKnown, misuse } from "../../kit/pure/options.ts";
import { type Coordination, coordination } from "../coordination.ts";
import type { PostgresPool } from "./pool.ts";
import { assertRange } from "../../kit/pure/arguments.ts";

/** Options of {@link postgres}. */
export interface PostgresOptions {
  /**
   * A `Pool` of the `pg` package, connected to the primary. A member keeps one of its connections,
   * one more with `persist`, and one more as the controller. End it after the member has closed.
   */
  readonly pool: PostgresPool;
  /**
   * `name` or `schema.name`, of letters, digits and underscores, and case-sensitive. The table is
   * created if it is missing. Clusters with different names can share it. Without a schema, a member
   * uses the table that holds its cluster, or else the role's default `search_path`.
   *
   * @default {"ck_cluster"}
   */
  readonly table?: string;
  /**
   * Stores the data of stores, queues, objects, jobs and locks in the table `<table>_data`, so that it
   * survives the loss of all members. Writes wait for the database, and memory serves all reads.
   * `minReplicas` then defaults to 1. It excludes `dir`, and cannot be switched off again.
   *
   * @default {false}
   */
  readonly persist?: boolean;
  /**
   * A persistent directory, one per member, for the data of stores and objects.
   *
   * @default {CK_DIR} or none: all in memory
   */
  readonly dir?: string;
  /**
   * After a crash, keys have a new leader within twice this. 500 to 60,000 ms. Leaders pause when
   * the database does not respond for over half of it.
   *
   * @default {2500}
   */
  readonly leaseMs?: number;
}

const ACTION = "coordinate by PostgreSQL";
const TABLE = /^([a-z_]\w{0,62}\.)?[a-z_]\w{0,62}$/i;

/**
 * Coordinates through a PostgreSQL table, also behind PgBouncer in transaction mode. Members discover
 * each other there and need no majority, so one of two can fail. `clusterName` is required, since
 * the database may be shared. Startup waits while the database is unavailable, and fails with the
 * reason `postgresRefused` if it denies access.
 *
 * @example Usage
 * ```ts
 * import { Cluster, postgres } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 * import pg from "pg";
 *
 * const pool = new pg.Pool({ connectionString: "postgres://app@127.0.0.1/shop" });
 * const coordination = postgres({ pool });
 * await using cluster = new Cluster({ clusterName: "shop", advertiseAddr: ":8080", coordination });
 * assertEquals(cluster.config.coordination, "postgres"); // `start()` connects
 * ```
 *
 * @throws {TypeError} When an option is unknown or of the wrong kind.
 * @throws {RangeError} When `leaseMs` is out of range, or the pool allows too few connections.
 */
export function postgres(options: PostgresOptions): Coordination {
  // Checked first, so that `postgres(pool)` and `postgres(url)` get this message.
  const pool = options?.pool;
  if (typeof pool?.connect !== "function" || typeof pool.totalCount !== "number") {
    throw new TypeError(
      `Cannot ${ACTION} as 'pool' must be a Pool of the package pg: use postgres({ pool: new pg.Pool(…) })`,
    );
  }
  assertKnown(ACTION, options, ["pool", "table", "persist", "dir", "leaseMs"]);
  const { table = "ck_cluster", dir = memberVariable("CK_DIR"), leaseMs = 2_500 } = options;
  if (typeof table !== "string" || !TABLE.test(table)) {
    const rule = "'table' must be name or schema.name, each up to 63 letters, digits and _";
    throw new TypeError(misuse(ACTION, rule, table));
  }
  if (dir !== undefined && (typeof dir !== "string" || dir === "")) {
    throw new TypeError(misuse(ACTION, "'dir' must be a path", dir));
  }
  assertRange(ACTION, "leaseMs", leaseMs, { type: "number", min: 500, max: 60_000 });
  const { persist = false } = options;
  if (typeof persist !== "boolean") {
    throw new TypeError(misuse(ACTION, "'persist' must be true or false", persist));
  }
  if (persist && dir !== undefined) {
    throw new TypeError(misuse(ACTION, "'dir' and CK_DIR must be unset with 'persist'", dir));
  }
  if (persist && table.split(".").at(-1)!.length > 58) {
    throw new TypeError(
      misuse(ACTION, "the name in 'table' must have at most 58 characters with 'persist'", table),
    );
  }
  const [max, needed] = [pool.options?.max ?? Infinity, persist ? 3 : 2];
  if (max < needed) {
    throw new RangeError(misuse(ACTION, `the pool's 'max' must be at least ${needed}`, max));
  }
  return coordination("postgres", {
    durable: dir !== undefined,
    persists: persist,
    dir,
    leaseMs,
    servers: remoteServersOf(pool),
    load: async () => {
      const { ExternalStrategy, keysOf, PostgresKeyValue, PostgresStorage } = await import(
        "./mod.ts"
      );
      const disk = dir === undefined ? undefined : await import("../storage/disk_storage.ts");
      return (strategyOptions) => {
        const { name, clusterName, clock } = strategyOptions;
        const keys = keysOf("", clusterName);
        const keyValue = new PostgresKeyValue({ pool, table, prefix: keys.prefix, clock, leaseMs });
        return new ExternalStrategy({
          ...strategyOptions,
          leaseMs,
          keyValue,
          storage: persist ? new PostgresStorage(keyValue, clusterName) : undefined,
          keys,
          stores: disk && new disk.DiskStorage({ directory: dir!, name, clusterName }),
        });
      };
    },
  });
}

/** Only a remote database implies that members are remote too, and on which network. */
function remoteServersOf({ options = {} }: PostgresPool): readonly string[] {
  const { connectionString: text = "" } = options;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const named = url?.searchParams.get("host") || url?.hostname || options.host ||
    readVariable("PGHOST") || "localhost";
  const host = named.replace(/^\[(.*)\]$/, "$1");
  const ip = parseIp(host);
  const isLocal = ip === undefined ? /^(localhost$|\/|%2f)/i.test(host) : isLoopback(ip);
  return isLocal ? [] : [hostPort(host, Number(url?.port || options.port || 5432))];
}
