/**
 * Translates PostgreSQL, PgBouncer and network errors into cause and remedy.
 *
 * @module
 */
import { KeyValueError, type KeyValueFailure } from "../external/key_value.ts";

const MALFORMED_URL =
  "has a malformed 'connectionString': percent-encode special characters in its user and password";

/** The remedies that differ between a URL and a pool's options. */
const SETTINGS: Readonly<Record<string, readonly [inUrl: string, inOptions: string]>> = {
  TLS_MODE: ["sslmode in the URL", "the pool's 'ssl'"],
  TLS_CA: ["sslrootcert=FILE in the URL", "the pool's 'ssl.ca'"],
  TLS_FILES: ["sslrootcert, sslcert or sslkey in the URL", "the pool's 'ssl'"],
};

/** `pg` rejected its configuration before it dialled, so no outage is the cause. */
export class ConfigurationError extends Error {}

// Matched against the SQLSTATE and the message, since PgBouncer reports most errors as 08P01.
const KNOWN: readonly (readonly [detail: RegExp, reason: KeyValueFailure, meaning: string])[] = [
  [/does not work on Deno/, "refused", "cannot be dialled by this runtime"],
  [
    /Requires env access/,
    "refused",
    "cannot be dialled, as the package pg reads variables: add PG*,USER,HOME to Deno's --allow-env",
  ],
  [/Requires \w+ access/, "refused", "cannot be dialled, as Deno lacks a permission"],
  // A Unix socket that is missing has the same code, but is an outage.
  [
    /^E(NOENT|ACCES|ISDIR|NOTDIR) .*\b(open|read)\b/,
    "refused",
    "cannot be dialled, as a file is not readable: correct TLS_FILES",
  ],
  [
    /not support SSL|SSL required|no encryption|connection is insecure|WRONG_VERSION_NUMBER/i,
    "refused",
    "and this member do not agree on whether to use TLS: correct TLS_MODE",
  ],
  [
    /^28|tenant or user not found|authentication failed|no such user|^\S* SASL/i,
    "refused",
    "refuses the user: correct the connection's user or password, or TLS_MODE",
  ],
  [/Invalid URL|ERR_INVALID_URL|URI malformed|URI error/i, "refused", MALFORMED_URL],
  [
    /^3D000|no such database/,
    "refused",
    "has no such database: correct the connection's 'database'",
  ],
  [/^3F000/, "refused", "has no schema for TABLE: create one, or correct 'table'"],
  [
    /unsupported (startup parameter|options? in)|configuration parameter|invalid value for parameter|command-line argument|^55P02/,
    "refused",
    "or its pooler refuses a parameter of the connection: correct or remove it",
  ],
  [
    /statement pooling mode/,
    "refused",
    "is behind a pooler in statement mode: use transaction mode",
  ],
  [/permission denied for database/, "refused", "denies access: grant CONNECT on the database"],
  [
    /^42501/,
    "refused",
    "denies access: grant CREATE on the schema, or create TABLE and grant SELECT, INSERT, UPDATE and DELETE on it",
  ],
  [/^(42710|23505)/, "away", "is creating TABLE in another session"],
  [/^(42|23502)/, "refused", "has a table TABLE with other columns: choose another 'table'"],
  [
    /ALTNAME|not valid for|NotValidForName/i,
    "refused",
    "has a TLS certificate for another host: connect to a name that it lists, or relax TLS_MODE",
  ],
  [
    /^ERR_OSSL|\bPEM\b|alert.*(certificate|unknown ca)|certificate.?required/i,
    "refused",
    "and this member do not agree on TLS certificates: correct TLS_FILES",
  ],
  [
    /certificate/i,
    "refused",
    "has a TLS certificate that this member does not trust: name its CA with TLS_CA, or relax TLS_MODE",
  ],
  [/^ERR_SOCKET_BAD_PORT/, "refused", "cannot be dialled: correct the connection's port"],
  [/^53100/, "full", "is full, so nothing in the cluster can change: free disk space"],
  [/^25006/, "away", "is read-only: connect to a primary that accepts writes"],
  [
    /^53300|max_client_conn/,
    "away",
    "has no free connection: raise its limit, or shrink the pools",
  ],
  [/^(55P03|57014)/, "away", "is overloaded, or another session holds a lock on TABLE"],
];

/** Converts what `pg` threw. @param hasUrl Whether the connection's settings come from a URL. */
export function postgresError(error: unknown, table: string, hasUrl = true): KeyValueError {
  if (error instanceof KeyValueError) return error;
  const isConfiguration = error instanceof ConfigurationError;
  const thrown: Partial<Error & { code: string }> = Object(isConfiguration ? error.cause : error);
  const { code = "", message = "" } = thrown;
  const detail = `${code} ${message}`.replace(/\p{C}+/gu, " ").slice(0, 160);
  const [, reason, meaning] = KNOWN.find(([pattern]) => pattern.test(detail)) ??
    (isConfiguration
      ? [undefined, "refused", "cannot be dialled, as the package pg refuses the settings"]
      : [
        undefined,
        "away",
        "does not answer: start it, or correct the connection's host and port",
      ]);
  // Some runtimes quote the URL, with its password.
  if (meaning === MALFORMED_URL) return new KeyValueError(reason, `PostgreSQL ${meaning}`);
  const text = meaning.replace(/TLS_[A-Z]+/g, (name) => SETTINGS[name]![hasUrl ? 0 : 1]);
  return new KeyValueError(reason, `PostgreSQL ${text.replace("TABLE", table)} (${detail.trim()})`);
}

/** Whether a statement failed because the table does not exist. */
export function isMissingTable(error: unknown): boolean {
  return Object(error).code === "42P01";
}

/** Whether a table could not be created because it exists. */
export function isDuplicateTable(error: unknown): boolean {
  return Object(error).code === "42P07";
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
