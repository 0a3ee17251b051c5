/**
 * The strategy's SQL.
 *
 * Each call is one simple query of several statements, which PostgreSQL runs as one transaction. No
 * lock is therefore held across a round trip, where a paused member could keep it, and no session
 * state is needed, which a pooler would lose. A simple query takes no parameters, so keys and values
 * are embedded as base64. All results are text, whatever type parsers the pool has.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { Swap } from "../external/key_value.ts";

/**
 * Runs on checkout, and undoes what {@link prelude} cannot override. `DISCARD ALL` would, through a
 * pooler, also reset the application's settings. Returns the `role` that the application has set.
 */
export const CHECKOUT: string = `ROLLBACK; SET LOCAL statement_timeout = 0;
  RESET default_transaction_read_only; SET client_encoding = 'UTF8';
  SELECT nullif(current_user, session_user)::text AS role`;

/**
 * Starts every query, and overrides the session's state, which behind a pooler can differ each time.
 * The timeouts stop abandoned queries from piling up behind a lock, and commits are durable even if
 * the database's default is not. Its only row has `standby` and `read_only`.
 */
export function prelude(timeoutMs: number, role: string | undefined): string {
  return `SET LOCAL statement_timeout = ${Math.ceil(timeoutMs)};
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
    SET LOCAL SESSION AUTHORIZATION DEFAULT;
    SET LOCAL role TO ${role === undefined ? "DEFAULT" : identifier(role)};
    SET LOCAL search_path TO DEFAULT;
    SELECT pg_is_in_recovery()::text AS standby,
      current_setting('transaction_read_only') AS read_only,
      set_config('lock_timeout', '${Math.ceil(timeoutMs)}', true),
      set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true);`;
}

/**
 * Statements on one table. A row's `stamp` is a random number that changes with each write. Unlike
 * a counter, it does not recur after a restore.
 */
export class Statements {
  readonly #table: string;

  constructor(schema: string, name: string) {
    this.#table = `${identifier(schema)}.${identifier(name)}`;
  }

  /** The lock serializes members that start together, as `IF NOT EXISTS` does not. */
  create(): string {
    return `SELECT pg_advisory_xact_lock(hashtext('@ck/cluster'), hashtext('create table'));
      CREATE TABLE IF NOT EXISTS ${this.#table}
        (key text COLLATE "C" PRIMARY KEY, value bytea NOT NULL, stamp bigint NOT NULL)`;
  }

  /** Returns `value`, or no row. */
  get(key: string): string {
    return `SELECT encode(value, 'base64') AS value FROM ${this.#table} WHERE key = ${text(key)}`;
  }

  /** Returns the heartbeat's `value`, and the `sum` of the other stamps. */
  poll(prefix: string, heartbeatKey: string): string {
    return `SELECT (${this.get(heartbeatKey)}) AS value, coalesce(sum(stamp), 0)::text AS sum
      FROM ${this.#table} WHERE ${below(prefix)} AND key <> ${text(heartbeatKey)}`;
  }

  /** Returns each `key` and `stamp`, and the `value` unless its stamp is known. */
  load(prefix: string, known: Iterable<bigint>): string {
    return `SELECT key, stamp::text, CASE
        WHEN stamp NOT IN (SELECT unnest('{${[...known]}}'::bigint[])) THEN encode(value, 'base64')
      END AS value FROM ${this.#table} WHERE ${below(prefix)}`;
  }

  /**
   * Returns the key's `value` afterwards. Its row lock serializes swaps, and one that has waited for
   * the lock compares again.
   */
  swap({ key, expected, value, changes }: Swap): string {
    const table = this.#table;
    const compare = expected === undefined
      ? `INSERT INTO ${table} VALUES ${row(key, value)} ON CONFLICT (key) DO NOTHING`
      : `UPDATE ${table} SET value = ${bytes(value)}, stamp = ${newStamp()}
          WHERE key = ${text(key)} AND value = ${bytes(expected)}`;
    const puts = changes.flatMap(([key, value]) => value === undefined ? [] : row(key, value));
    const deletes = changes.flatMap(([key, value]) => value === undefined ? text(key) : []);
    const put = `, put AS (
      INSERT INTO ${table} SELECT * FROM (VALUES ${puts}) AS new WHERE EXISTS (TABLE won)
      ON CONFLICT (key) DO UPDATE SET value = excluded.value, stamp = excluded.stamp)`;
    const remove =
      `, removed AS (DELETE FROM ${table} WHERE key IN (${deletes}) AND EXISTS (TABLE won))`;
    return `WITH won AS (${compare} RETURNING 1)
      ${puts.length > 0 ? put : ""} ${deletes.length > 0 ? remove : ""} TABLE won;
      ${this.get(key)}`;
  }
}

function bytes(value: Uint8Array | string): string {
  return `decode('${Buffer.from(value).toString("base64")}', 'base64')`;
}

export function identifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

export function text(value: string): string {
  return `convert_from(${bytes(value)}, 'UTF8')`;
}

function row(key: string, value: Uint8Array): string {
  return `(${text(key)}, ${bytes(value)}, ${newStamp()})`;
}

export function below(prefix: string): string {
  return `key >= ${text(prefix)} AND key < ${text(`${prefix.slice(0, -1)}0`)}`; // "0" follows "/"
}

function newStamp(): bigint {
  return crypto.getRandomValues(new BigUint64Array(1))[0]! >> 1n;
}
