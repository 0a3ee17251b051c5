/**
 * The options of a client and their validation.
 *
 * @module
 */
import { assertBoolean } from "../../kit/pure/arguments.ts";
import type { Coordination } from "../coordination/coordination.ts";
import { trimSecret } from "../../kit/environment.ts";
import type { Logger } from "../../kit/logger.ts";
import { assertInteger, assertKnown, misuse } from "../../kit/pure/options.ts";
import { shown } from "../../kit/pure/words.ts";
import type { ClientTlsOptions } from "../../transport/http2/options.ts";
import { checkEncryption, type Encryption } from "../../kit/secrets.ts";

/** Options of {@link createClient}. Without `endpoints` or `etcd`, the defaults of `endpoints` and `secret` are `CK_SEEDS` and `CK_SECRET`. Times are whole milliseconds. */
export interface ClientOptions {
  /** `host:port` of members, which stands for `http://host:port/cluster`, or URLs where `cluster.api()` is mounted. Entries may be comma-separated. */
  readonly endpoints?: readonly string[];
  /** Reads from the cluster's etcd: what `etcd()` returns. Needs `clusterName`. */
  readonly etcd?: Coordination;
  /** Members of other clusters are rejected. @default {undefined} that of the first answer */
  readonly clusterName?: string;
  /** Whether members that the view names are asked, too: at their service `api`, or else their `addr`. @default {true} but not in a browser */
  readonly discover?: boolean;
  /** Polls instead of streaming: reading an older view refreshes it in the background. With 0, each call refreshes first. @default {undefined} watches */
  readonly cacheTtlMs?: number;
  /** The timeout for the first view, and for each call including its retries. @default {10000} */
  readonly timeoutMs?: number;
  /** The timeout for the first response of an endpoint. @default {2000} */
  readonly connectTimeoutMs?: number;
  /** Sent to the API, for middleware of yours. */
  readonly headers?: Readonly<Record<string, string>>;
  /** The cluster's secret, for `store()`, `objects()` and `queue()`; not in a browser. It is proven, and never sent. `false` means none. */
  readonly secret?: string | false | undefined;
  /** The use of `secret` for encryption, as on a member. @default {"required"} */
  readonly encryption?: Encryption;
  /** For members with `tls`; not in a browser. */
  readonly tls?: ClientTlsOptions;
  /** Receives the failures of queue workers; `false` discards them. @default {LogTape, or else the console} */
  readonly logger?: Logger | false;
  /** Gives up waiting for the first view. */
  readonly signal?: AbortSignal;
}

/** With defaults in place, and `endpoints` as URLs without a last slash. */
export type Settings =
  & ClientOptions
  & { readonly isSecurePage: boolean; readonly secret?: string | undefined }
  & Required<Pick<ClientOptions, "endpoints" | "discover" | "timeoutMs" | "connectTimeoutMs">>;

/** The longest time that can be set. */
export const MAX_TIMEOUT_MS: number = 2 ** 31 - 1;
const ACTION = "create a client";
const COMMON = ["clusterName", "timeoutMs", "tls", "secret", "encryption", "logger", "signal"];
const OVER_HTTP = ["endpoints", "discover", "cacheTtlMs", "connectTimeoutMs", "headers"];

/** The address of the page, in a browser. */
function pageUrl(): string | undefined {
  return "Deno" in globalThis
    ? undefined
    : (globalThis as { location?: { href: string } }).location?.href;
}

/** @throws {TypeError | RangeError} When an option is unknown, missing or wrong. */
export function settingsOf(options: ClientOptions): Settings {
  if (typeof options !== "object" || options === null) fail("'options' must be an object", options);
  const { etcd, endpoints = [], clusterName, cacheTtlMs, tls } = options;
  const { timeoutMs = 10_000, connectTimeoutMs = 2_000, discover = pageUrl() === undefined } =
    options;
  assertKnown(ACTION, options, [...etcd === undefined ? OVER_HTTP : [], "etcd", ...COMMON]);
  assertInteger(ACTION, "timeoutMs", timeoutMs, MAX_TIMEOUT_MS);
  assertInteger(ACTION, "connectTimeoutMs", connectTimeoutMs, MAX_TIMEOUT_MS);
  if (cacheTtlMs !== 0) assertInteger(ACTION, "cacheTtlMs", cacheTtlMs ?? 1, MAX_TIMEOUT_MS);
  assertBoolean(ACTION, "discover", discover);
  if (
    (etcd !== undefined || clusterName !== undefined) &&
    (typeof clusterName !== "string" || !clusterName)
  ) {
    fail("'clusterName' must be a string", clusterName);
  }
  if (!Array.isArray(endpoints) || endpoints.some((one) => typeof one !== "string")) {
    fail("'endpoints' must be a list of strings", endpoints);
  }
  const urls = endpoints.flatMap((text) => text.match(/[^\s,]+/g) ?? []).map((text) =>
    urlOf(text, tls !== undefined)
  );
  if (etcd === undefined && urls.length === 0) {
    fail("'endpoints' or 'etcd' must be given", options.endpoints);
  }
  const given = options.secret === false ? undefined : options.secret;
  const secret = typeof given === "string" ? trimSecret(given) : given;
  if (secret !== undefined && (typeof secret !== "string" || secret === "")) {
    fail("'secret' must be a string that is not empty", typeof secret);
  }
  if (secret !== undefined && pageUrl() !== undefined) {
    throw new TypeError(
      "Cannot create a client with 'secret' in a browser: keep it on your server",
    );
  }
  checkEncryption(ACTION, secret, options.encryption);
  const headers = Object.fromEntries(new Headers(options.headers));
  const isSecurePage = pageUrl()?.startsWith("https:") === true;
  return {
    ...options,
    secret,
    isSecurePage,
    endpoints: urls,
    headers,
    discover,
    timeoutMs,
    connectTimeoutMs,
  };
}

function urlOf(text: string, isSecure: boolean): string {
  if (text.includes("@")) fail("passwords belong in 'headers', not in 'endpoints'", "…@…");
  const whole = /^\/|:\/\//.test(text) ? text : `${isSecure ? "https" : "http"}://${text}`;
  const url = URL.canParse(whole, pageUrl()) ? new URL(whole, pageUrl()) : undefined;
  if (
    url === undefined || !(isSecure ? /^https:$/ : /^https?:$/).test(url.protocol) || url.search
  ) {
    fail(
      `each of 'endpoints' must be host:port, or a URL of HTTP${
        isSecure ? "S" : ""
      } without a query`,
      text,
    );
  }
  const hasPath = url.pathname !== "/" || text.endsWith("/");
  return url.origin + (hasPath ? url.pathname.replace(/\/$/, "") : "/cluster");
}

export function fail(rule: string, value: unknown): never {
  throw new TypeError(misuse(ACTION, rule, shown(value)));
}
