/**
 * Where `pg` will connect to, and whether it will do so in the clear without having been told to.
 *
 * @module
 */
import { readVariable } from "../../../kit/environment.ts";
import { hostPort, isLoopback, parseIp } from "../../../kit/pure/ip.ts";
import type { PostgresPool } from "./pool.ts";

/** Each of these makes `pg` use TLS, or says not to. */
const TLS_PARAMETERS = ["sslmode", "ssl", "sslrootcert", "sslcert", "sslkey"];
/** With any other value of `ssl`, even `false`, `pg` throws an uncaught error once the server offers TLS. */
const SSL_VALUES = ["true", "1", "0", "no-verify"];
/** `pg` takes any other value of `PGSSLMODE`, even libpq's `allow`, for `disable`. */
const MODES = ["disable", "prefer", "require", "verify-ca", "verify-full", "no-verify"];

/** Only a remote database implies that members are remote too, and on which network. */
export function remoteServersOf(options: PostgresPool["options"] = {}): readonly string[] {
  const url = urlOf(options.connectionString ?? "");
  const parameters = Object.fromEntries(url?.searchParams ?? []);
  const named = parameters.host || url?.hostname || options.host || readVariable("PGHOST") ||
    "localhost";
  const host = named.replace(/^\[(.*)\]$/, "$1");
  const ip = parseIp(host);
  const isLocal = url?.protocol === "socket:" || options.connectionString?.startsWith("/") ||
    (ip === undefined ? /^(localhost$|\/|%2f)/i.test(host) : isLoopback(ip));
  const port = Number(parameters.port || url?.port || options.port || 5432);
  return isLocal ? [] : [hostPort(host, port)];
}

/** What to set, if a URL of a remote database does not say whether to use TLS, or any URL says it wrongly. */
export function tlsRemedy(connectionString: string): string | undefined {
  const [server] = remoteServersOf({ connectionString });
  const parameters = Object.fromEntries(urlOf(connectionString)?.searchParams ?? []);
  const given = TLS_PARAMETERS.filter((name) => parameters[name]);
  if (given.join() === "ssl" && !SSL_VALUES.includes(parameters.ssl!)) {
    return `Replace ssl=${parameters.ssl} in 'connectionString', which pg does not know, by sslmode=verify-full. Without TLS: sslmode=disable`;
  }
  if (server === undefined || given.length > 0) return undefined;
  const mode = readVariable("PGSSLMODE") ?? "";
  if (MODES.includes(mode) || parameters.sslnegotiation === "direct") return undefined;
  return `Choose whether to encrypt the traffic to PostgreSQL at ${server}: add sslmode=verify-full to ` +
    "'connectionString' or set PGSSLMODE=verify-full. Without TLS: sslmode=disable" +
    (mode === "" ? "" : ` (pg does not know the present PGSSLMODE, ${JSON.stringify(mode)})`);
}

/** `pg` also takes a user without a host, as in `postgres://app@/shop?host=db`. */
function urlOf(text: string): URL | undefined {
  return URL.parse(text) ?? URL.parse(text.replace(/\/\/.*?@\//, "///")) ?? undefined;
}
