/**
 * Translates etcd and network errors into cause and remedy.
 *
 * @module
 */
import { KeyValueError, type KeyValueFailure } from "../../external/key_value.ts";

// Matched by message: etcd uses one code for several causes, and none when it cancels a watch.
const KNOWN: readonly (readonly [detail: RegExp, reason: KeyValueFailure, meaning: string])[] = [
  [/has been compacted/, "compacted", "has compacted its history"],
  [/future revision/, "future", "has gone back to an earlier revision"],
  [
    /space exceeded/,
    "full",
    "is full, so nothing in the cluster can change: run etcdctl compact, defrag and alarm disarm",
  ],
  [/user name is empty/, "login", "wants a user: give 'username' and 'password'"],
  // A token is outdated by any change of users or roles. etcd 3.4 calls that an old header.
  [
    /invalid auth token|(auth store|revision in header) is old/,
    "login",
    "does not accept the token that it gave",
  ],
  [/authentication failed/, "refused", "refuses the user: correct 'username' or 'password'"],
  [/permission denied/, "refused", "denies access: grant the user's role readwrite on 'prefix'"],
  [
    /CommonName/,
    "refused",
    "has users, and then takes no certificate with a common name: use one without, and 'username'",
  ],
  [
    /too large|larger than max/,
    "refused",
    "has too low a request limit: set --max-request-bytes to 1572864",
  ],
  [/too many operations/, "refused", "has too low a request limit: set --max-txn-ops to 128"],
  [
    /bad certificate/,
    "refused",
    "refuses its own gateway: its server certificate needs the usage clientAuth, too",
  ],
  [/no leader/, "away", "has no leader: most of its members must run and reach each other"],
];

const NO_ETCD =
  "does not answer as etcd does: it must be a client URL of etcd 3.4 or later, with enable-grpc-gateway";

/** Converts an error response. */
export function responseError(endpoint: string, status: number, detail: string): KeyValueError {
  const quoted = detail.replace(/\p{C}+/gu, " ").trim().slice(0, 160);
  const isTransient = status >= 500 || [408, 429, 499].includes(status);
  const known = KNOWN.find(([pattern]) => pattern.test(detail));
  const reason = known?.[1] ?? (isTransient ? "away" : "refused");
  const meaning = known?.[2] ?? (isTransient ? "cannot answer now" : NO_ETCD);
  return new KeyValueError(reason, `etcd at ${endpoint} ${meaning} (${quoted || status})`);
}

/** Converts a network error. */
export function networkError(endpoint: string, error: unknown): KeyValueError {
  const { code = "", message } = error as Error & { readonly code?: string };
  const detail = `${code} ${message}`;
  if (/cert|issuer|signature|unknown.ca|\bPEM\b|_OSSL_|private.?key/i.test(detail)) {
    return new KeyValueError(
      "refused",
      `etcd at ${endpoint} and this member do not trust each other: check 'ca', 'cert', 'key' and 'serverName' in 'tls' (${
        detail.trim().slice(0, 160)
      })`,
    );
  }
  const remedy = /ECONNRESET|EPROTO|EPIPE|HPE_|SSL|hang up/.test(detail)
    ? "it may have stopped, or want another scheme (http, https) or a certificate in 'tls'"
    : detail.includes("silent for")
    ? "it may be cut off, overloaded or on a slow disk, or 'endpoints' is wrong"
    : "start it, or correct 'endpoints'";
  return new KeyValueError(
    "away",
    `etcd at ${endpoint} does not answer: ${remedy} (${code || message})`,
  );
}

/**
 * Merges the errors of all endpoints, naming each cause once. The result is transient if any is.
 */
export function mergeErrors(errors: readonly KeyValueError[]): KeyValueError {
  const parts = errors.map(({ message }) => message).sort()
    .map((message) => /^etcd at (\S+) (.*)$/s.exec(message)!);
  const lines = [...Map.groupBy(parts, ([, , cause]) => cause)]
    .map(([cause, all]) => `etcd at ${all.map(([, endpoint]) => endpoint).join(", ")} ${cause}`);
  const isTransient = errors.some(({ reason }) => reason === "away");
  return new KeyValueError(isTransient ? "away" : "refused", lines.join("; "));
}
