/**
 * The strategy's SQL.
 *
 * Each call is a list of statements that are sent together and run as one transaction. No lock is
 * therefore held across a round trip, where a paused member could keep it, and no session state is
 * needed, which a pooler would lose. Keys and values are parameters, since PostgreSQL logs the text
 * of a statement that fails.
 *
 * An idle member runs some of them several times a second, and providers charge for traffic. Those
 * transfer only what has changed, and have short texts, which a pooler needs each time.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { Swap } from "../external/key_value.ts";
import { type Statement, STATEMENT_TAG } from "./pipeline.ts";

/**
 * Runs on a new connection, and undoes what {@link prelude} cannot override. `DISCARD ALL` would,
 * through a pooler, also reset the application's settings. Returns the `role` that the application
 * has set, and the session's `pid`.
 */
export const CHECKOUT: string = `ROLLBACK; SET LOCAL statement_timeout = 0;
  RESET default_transaction_read_only; SET client_encoding = 'UTF8';
  SELECT nullif(current_user, session_user)::text AS role, pg_backend_pid()::text AS pid`;

/**
 * Starts every transaction, and overrides the session's state, which behind a pooler can differ each
 * time. The timeouts stop abandoned queries from piling up behind a lock, and commits are durable even
 * if the database's default is not. Its only row has `standby` and `read_only`. In a pipeline,
 * `SET LOCAL` and `SET TRANSACTION` would each log a warning.
 *
 * @param isRead Whether the transaction certainly writes nothing.
 */
export function prelude(
  timeoutMs: number,
  role: string | undefined,
  isRead: boolean = false,
): readonly Statement[] {
  const settings = [
    "'statement_timeout',$1",
    "'lock_timeout',$1",
    "'session_authorization',NULL",
    "'role',$2",
    "'search_path',NULL",
    ...isRead
      ? []
      : ["'synchronous_commit',replace(current_setting('synchronous_commit'),'off','on')"],
  ].map((setting) => `set_config(${setting},true)`);
  return [
    ["SET transaction_isolation='read committed'"],
    [
      `SELECT pg_is_in_recovery()::text standby,current_setting('transaction_read_only') read_only FROM concat(${settings})`,
      Math.ceil(timeoutMs),
      role ?? null,
    ],
  ];
}

/**
 * Ends the sessions of members that hold locks while the rest of their transaction does not arrive, as
 * when its last packet was lost. No timeout of the server covers that wait. It runs as the login, since
 * another role may not see those sessions.
 */
export const END_TRUNCATED_TRANSACTIONS: readonly Statement[] = [
  ["SELECT set_config('role', 'none', true)"],
  [
    `SELECT pg_terminate_backend(pid)::text FROM pg_stat_activity
    WHERE datname = current_database() AND usename = session_user AND strpos(query, $1) = 1
      AND state = 'active' AND wait_event = 'ClientRead' AND query_start < now() - interval '1 second'
      AND (backend_xid IS NOT NULL
        OR pid IN (SELECT unnest(pg_blocking_pids(pid)) FROM pg_locks WHERE NOT granted))`,
    STATEMENT_TAG,
  ],
];

/**
 * Returns a row if the server has been working on a member's transaction for `ageMs`, and does not wait
 * for the network. Any member's counts, since a pooler hides which session is whose.
 */
export function slowTransactions(ageMs: number): readonly Statement[] {
  return [
    ["SELECT set_config('role', 'none', true)"],
    [
      `SELECT pid::text FROM pg_stat_activity
    WHERE datname = current_database() AND usename = session_user AND strpos(query, $1) = 1
      AND state = 'active' AND wait_event_type IS DISTINCT FROM 'Client'
      AND xact_start < now() - $2::float8 * interval '1 millisecond' LIMIT 1`,
      STATEMENT_TAG,
      ageMs,
    ],
  ];
}

/** The definition of the table. */
export const TABLE_DEFINITION =
  '(key text COLLATE "C" PRIMARY KEY, value bytea NOT NULL, stamp bigint NOT NULL)';

/** Between two heartbeats only the count at the end changes, which is within so many characters of Base64. */
export const HEARTBEAT_TAIL_LENGTH = 16;

/**
 * Statements on one table. A row's `stamp` is a random number that changes with each write. Unlike
 * a counter, it does not recur after a restore.
 */
export class Statements {
  readonly #table: string;

  constructor(schema: string, name: string) {
    this.#table = `${identifier(schema)}.${identifier(name)}`;
  }

  /** Returns no row if the key is missing, and its `value` unless it has the stamp `known`. */
  get(key: string, known: string = "-1"): readonly Statement[] {
    return [[
      `SELECT CASE WHEN stamp<>$2 THEN encode(value,'base64') END AS value FROM ${this.#table} WHERE key=$1`,
      key,
      known,
    ]];
  }

  /** Returns a row if a key has the prefix. */
  exists(prefix: string): readonly Statement[] {
    return [[
      `SELECT 1 FROM ${this.#table} WHERE key >= $1 AND key < $2 LIMIT 1`,
      prefix,
      endOf(prefix),
    ]];
  }

  /**
   * Returns the first `key` of up to `limit` clusters, in order. It skips from one prefix to the next
   * in the index, so its cost does not depend on the size of the table.
   */
  firstKeys(limit: number): readonly Statement[] {
    return [[
      `WITH RECURSIVE found (key, number) AS (
        SELECT min(key), 1 FROM ${this.#table} WHERE key >= '/' AND key < '0'
        UNION ALL
        SELECT (SELECT min(next.key) FROM ${this.#table} AS next
          WHERE next.key >= '/' || split_part(found.key, '/', 2) || '0' AND next.key < '0'), number + 1
        FROM found WHERE found.key IS NOT NULL AND number < $1::int)
      SELECT key FROM found WHERE key IS NOT NULL`,
      limit,
    ]];
  }

  /**
   * Returns the `sum` of the stamps of all keys but the heartbeat. `heartbeat` has a hash of its Base64
   * without the tail, a space, and that Base64, or only its tail if the hash is `known`.
   */
  poll(prefix: string, heartbeatKey: string, known: string | null): readonly Statement[] {
    const tail = HEARTBEAT_TAIL_LENGTH;
    return [[
      `SELECT (SELECT h||' '||CASE h WHEN $4::int THEN right(v,${tail}) ELSE v END ` +
      `FROM ${this.#table},encode(value,'base64') v,hashtext(left(v,-${tail})) h WHERE key=$3) heartbeat,` +
      `sum(stamp)::text FROM ${this.#table} WHERE key>=$1 AND key<$2 AND key<>$3`,
      prefix,
      endOf(prefix),
      heartbeatKey,
      known,
    ]];
  }

  /** Returns each `key` and `stamp`, and the `value` unless its stamp is known. */
  load(prefix: string, known: Iterable<bigint>): readonly Statement[] {
    return [[
      `SELECT key, stamp::text,
        CASE WHEN stamp NOT IN (SELECT unnest($3::bigint[])) THEN encode(value, 'base64') END AS value
      FROM ${this.#table} WHERE key >= $1 AND key < $2`,
      prefix,
      endOf(prefix),
      `{${[...known]}}`,
    ]];
  }

  /** A swap without changes, which compares the stamp in place of the value. Returns a row if it applied. */
  replace({ key, value }: Swap, expected: string, stamp: string): readonly Statement[] {
    return [[
      `UPDATE ${this.#table} SET value=decode($2,'base64'),stamp=$3 WHERE key=$1 AND stamp=$4 RETURNING ''`,
      key,
      base64(value),
      stamp,
      expected,
    ]];
  }

  /**
   * Returns the key's `value` afterwards. Its row lock serializes swaps, and one that has waited for
   * the lock compares again.
   */
  swap({ key, expected, value, changes }: Swap, stamp: string): readonly Statement[] {
    const table = this.#table;
    const compare = expected === undefined
      ? `INSERT INTO ${table} VALUES ($1, decode($2, 'base64'), $3) ON CONFLICT (key) DO NOTHING`
      : `UPDATE ${table} SET value = decode($2, 'base64'), stamp = $3
          WHERE key = $1 AND value = decode($8, 'base64')`;
    const puts = changes.filter(([, value]) => value !== undefined);
    return [[
      `WITH won AS (${compare} RETURNING 1),
      put AS (INSERT INTO ${table} SELECT key, decode(value, 'base64'), stamp
        FROM unnest($4::text[], $5::text[], $6::bigint[]) AS given (key, value, stamp)
        WHERE EXISTS (TABLE won)
        ON CONFLICT (key) DO UPDATE SET value = excluded.value, stamp = excluded.stamp),
      removed AS (DELETE FROM ${table} WHERE key = ANY($7::text[]) AND EXISTS (TABLE won))
      TABLE won`,
      key,
      base64(value),
      stamp,
      textArray(puts.map(([key]) => key)),
      textArray(puts.map(([, value]) => base64(value!))),
      `{${puts.map(newStamp)}}`,
      textArray(changes.flatMap(([key, value]) => value === undefined ? key : [])),
      ...expected === undefined ? [] : [base64(expected)],
    ], ...this.get(key)];
  }
}

export function identifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** The end of the range of a prefix that ends with a slash. */
export function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`; // "0" follows "/"
}

function base64(value: Uint8Array): string {
  return Buffer.from(value).toString("base64");
}

function textArray(items: readonly string[]): string {
  return `{${items.map((item) => `"${item.replace(/["\\]/g, "\\$&")}"`)}}`;
}

/** Never negative. */
export function newStamp(): string {
  return String(crypto.getRandomValues(new BigUint64Array(1))[0]! >> 1n);
}
