/**
 * Access to the status, the dashboard and the metrics.
 *
 * @module
 */
import type { Context, Next } from "hono";
import type { ReadGuard } from "../../dashboard/routes.ts";
import { areShort, MIN_SECRET_CHARS } from "../../kit/secrets.ts";
import { remoteAddrOf } from "../../transport/http2/http_version.ts";
import { readOnlyToken } from "../../transport/secure/keys.ts";
import { hasVerifiedClient, isFromThisMachine } from "../../transport/secure/route_guard.ts";
import type { ResolvedOptions } from "../member/resolved_options.ts";
import { isAcceptedSecret, passwordOf, sameText } from "./bearer.ts";
import { FORWARDED_HEADER } from "./forward.ts";

/**
 * The caller, as its connection shows it. A `trusted` one needs no token. A `localPage` is a web
 * page of this machine, such as the dashboard. One of unknown address, or behind a proxy, is `remote`.
 */
export type Caller = "trusted" | "local" | "localPage" | "remote";

/** The callers that were identified earlier: by the member's own port, or on the application's thread. */
export const knownCallers: WeakMap<Request, Caller> = new WeakMap();

const OPEN_REMEDY = "To let everyone read, set openStatus: true or CK_OPEN_STATUS=true";
const NEEDS_TOKEN =
  `this needs the cluster's read-only token, which 'ck-cluster token' prints: give it as the password, or as 'authorization: Bearer …'. ${OPEN_REMEDY}`;
const NEEDS_LOCAL =
  `this member has no 'secret', so it shows this only to a verified certificate or, without 'tls', to a request for localhost that has no sign of a proxy, such as 'connection: close'. Your own server must pass its second argument on to fetch, which shows the caller's address. ${OPEN_REMEDY}`;
/** The refusal of a remote caller by a member whose secrets are all short. */
export const NEEDS_LONG_SECRET: string =
  `this member's secret is too short for callers on other machines, behind a proxy or of unknown address: give all members one of at least ${MIN_SECRET_CHARS} characters as 'secret' or CK_SECRET`;
const CHALLENGE = 'Basic realm="ck-cluster token", charset="UTF-8"';

/** Identifies the caller of a request. */
export function callerOf({ req: { raw }, env }: Context): Caller {
  const known = knownCallers.get(raw);
  if (known !== undefined) return known;
  // A forwarded request has the address and the certificate of the member that forwards.
  if (raw.headers.has(FORWARDED_HEADER)) return "remote";
  if (hasVerifiedClient(raw, env)) return "trusted";
  if (!isFromThisMachine(raw, remoteAddrOf(raw, env))) return "remote";
  return raw.headers.has("origin") ? "localPage" : "local";
}

/** Keeps other machines from guessing a short secret, which a member that advertises loopback may have. */
export function shortSecretRefusal(
  c: Context,
  { secret, acceptedSecrets }: Pick<ResolvedOptions, "secret" | "acceptedSecrets">,
): Response | undefined {
  if (secret === undefined || !areShort([secret, ...acceptedSecrets])) return undefined;
  return callerOf(c) === "remote" ? c.json({ error: NEEDS_LONG_SECRET }, 403) : undefined;
}

/** For a port that is bound to loopback. A mounted member cannot know where its server listens. */
export function trustLocalCallers(c: Context, next: Next): Promise<void> {
  if (callerOf(c) === "local") knownCallers.set(c.req.raw, "trusted");
  return next();
}

/** Admits an accepted secret, its read-only token, or a trusted caller. */
export function readGuard(
  options: Pick<ResolvedOptions, "secret" | "acceptedSecrets" | "tls">,
): ReadGuard {
  const { secret, acceptedSecrets, tls } = options;
  const headers = { "cache-control": "no-store" };
  let tokens: readonly string[] | undefined;
  return (c) => {
    const caller = callerOf(c);
    if (caller === "trusted") return undefined;
    if (secret === undefined) {
      // Such a member runs only on loopback, and has no token.
      if (caller === "local" && tls === undefined) return undefined;
      return c.json({ error: NEEDS_LOCAL }, 403, headers);
    }
    const refusal = shortSecretRefusal(c, options);
    if (refusal !== undefined) return refusal;
    const given = passwordOf(c.req.header("authorization"));
    tokens ??= [secret, ...acceptedSecrets].map(readOnlyToken);
    if (tokens.some((token) => sameText(given, token)) || isAcceptedSecret(given, options)) {
      return undefined;
    }
    return c.json({ error: NEEDS_TOKEN }, 401, { ...headers, "www-authenticate": CHALLENGE });
  };
}
