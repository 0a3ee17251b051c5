/**
 * Translates PostgreSQL, PgBouncer and network errors into cause and remedy.
 *
 * @module
 */
import { KeyValueError, type KeyValueFailure } from "../external/key_value.ts";

const MALFORMED_URL =
  "has a malformed 'connectionString': percent-encode special characters in its user and password";

// Matched against the SQLSTATE and the message, since PgBouncer reports most errors as 08P01.
const KNOWN: readonly (readonly [detail: RegExp, reason: KeyValueFailure, meaning: string])[] = [
  [
    /^28|authentication failed|no such user|^\S* SASL/,
    "refused",
    "refuses the user: correct the connection's user, password or 'ssl'",
  ],
  [/Invalid URL|ERR_INVALID_URL|URI malformed|URI error/i, "refused", MALFORMED_URL],
  [
    /^3D000|no such database/,
    "refused",
    "has no such database: correct the connection's 'database'",
  ],
  [/^3F000/, "refused", "has no schema for TABLE: create one, or correct 'table'"],
  [
    /^42501/,
    "refused",
    "denies access: grant CREATE on the schema, or create TABLE and grant SELECT, INSERT, UPDATE and DELETE on it",
  ],
  [/^(42P07|42710|23505)/, "away", "is creating TABLE in another session"],
  [/^(42|23502)/, "refused", "has a table TABLE with other columns: choose another 'table'"],
  [
    /certificate|not support SSL|SSL required/i,
    "refused",
    "and this member do not agree on TLS: correct the connection's 'ssl'",
  ],
  [/^53100/, "full", "is full, so nothing in the cluster can change: free disk space"],
  [/^25006/, "away", "is read-only: connect to a primary that accepts writes"],
  [
    /^53300|max_client_conn/,
    "away",
    "has no free connection: raise its limit, or shrink the pools",
  ],
  [/^(55P03|57014)/, "away", "is overloaded, or another session holds a lock on TABLE"],
];

/** Converts what `pg` threw. */
export function postgresError(error: unknown, table: string): KeyValueError {
  if (error instanceof KeyValueError) return error;
  const { code = "", message = "" } = Object(error) as Partial<Error & { code: string }>;
  const detail = `${code} ${message}`.replace(/\p{C}+/gu, " ").slice(0, 160);
  const [, reason, meaning] = KNOWN.find(([pattern]) => pattern.test(detail)) ??
    [undefined, "away", "does not answer: start it, or correct the connection's host and port"];
  // Some runtimes quote the URL, with its password.
  if (meaning === MALFORMED_URL) return new KeyValueError(reason, `PostgreSQL ${meaning}`);
  return new KeyValueError(
    reason,
    `PostgreSQL ${meaning.replace("TABLE", table)} (${detail.trim()})`,
  );
}

/** Whether a statement failed because the table does not exist. */
export function isMissingTable(error: unknown): boolean {
  return Object(error).code === "42P01";
}

/** Whether the server cancelled a statement that was slow or waited for a lock. */
export function isServerTimeout(error: unknown): boolean {
  return /^(55P03|57014)$/.test(Object(error).code);
}

/** Whether the connection is still of use. Class 25 is a wrong transaction state, such as read-only. */
export function isStatementFailure(error: unknown): boolean {
  const { severity, code } = Object(error);
  return severity === "ERROR" && !/^25/.test(code);
}
