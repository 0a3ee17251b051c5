/**
 * The security state that an HTTP transport shares with the member above it.
 *
 * @module
 */
import type { TLSSocket } from "node:tls";
import { isLoopbackAddr } from "../../kit/pure/ip.ts";
import { areShort, MIN_SECRET_CHARS } from "../../kit/secrets.ts";
import { isNodeEnv, remoteAddrOf } from "../http2/http_version.ts";
import type { ClientTlsOptions } from "../http2/options.ts";
import type { Transport } from "../transport.ts";
import { secretRemedy, type Secrets } from "./secret_options.ts";

/** The key of a transport's {@link RouteGuard}. */
export const ROUTE_GUARD: unique symbol = Symbol("routeGuard");

/** The requests whose client certificate `listen()` has verified. */
export const verifiedRequests: WeakSet<Request> = new WeakSet();

/** Reverse proxies add these. Members reach each other directly, and the public must not. */
const PROXY_HEADERS = ["forwarded", "x-forwarded-for", "x-real-ip"];
/** These show a proxy too, but a service mesh may add them to the members' own requests. */
const MESH_HEADERS = ["via", "x-forwarded-host", "x-forwarded-proto"];

const GIVE_SECRET = "give all members one 'secret'";
const GIVE_LONG_SECRET = `${GIVE_SECRET} of at least ${MIN_SECRET_CHARS} characters`;
const PASS_ADDRESS = "pass your server's second argument on to routes().fetch";
const OR_OPEN = "To admit anyone, set secret: false";
/** The log message for each kind of caller that is refused. */
const REFUSALS = {
  unverified:
    `refused a caller whose certificate its server has not verified: ${GIVE_SECRET}, or serve routes() by listen() with 'tls.requestClientCert'. ${OR_OPEN}`,
  unknown:
    `refused a caller of unknown address, as there is no secret: ${PASS_ADDRESS}, or ${GIVE_SECRET}. ${OR_OPEN}`,
  remote:
    `refused a caller from another machine or through a proxy, as there is no secret: ${GIVE_SECRET}. ${OR_OPEN}`,
  unknownWithShortSecret:
    `refused a caller of unknown address, as the secret is short: ${PASS_ADDRESS}, or ${GIVE_LONG_SECRET}`,
  remoteWithShortSecret:
    `refused a caller from another machine or through a proxy, as the secret is short: ${GIVE_LONG_SECRET}`,
};

/** A member whose callers the guard must check. */
interface Protected {
  readonly hasSecret: boolean;
  readonly warn: (message: string) => void;
  readonly warned: Set<string>;
}

/** Returns `undefined` for a transport that is not served over HTTP. */
export function routeGuardOf(transport: Transport): RouteGuard | undefined {
  return Reflect.get(transport, ROUTE_GUARD);
}

/** Returns the properties that give a wrapper the guard of its transport. */
export function inheritRouteGuard(transport: Transport): object {
  return { [ROUTE_GUARD]: routeGuardOf(transport) };
}

/** Whether a request's headers show a browser or a reverse proxy. */
export function isFromOutside({ headers }: Request): boolean {
  return headers.has("origin") || PROXY_HEADERS.some((name) => headers.has(name));
}

/** Decides who may use the routes of a transport. One that carries no member admits anyone. */
export class RouteGuard {
  /** Whether callers must prove a secret, so that the routes should buffer little for them. */
  hasSecret: boolean = false;
  /** Whether the transport dials with TLS and verifies the server. */
  readonly hasVerifiedTls: boolean;
  readonly #tls: ClientTlsOptions | undefined;
  /** By protocol, as a shared transport has two members. */
  readonly #protected = new Map<string, Protected>();

  constructor(tls: ClientTlsOptions | undefined) {
    this.#tls = tls;
    this.hasVerifiedTls = tls !== undefined && tls.rejectUnauthorized !== false;
  }

  /** @throws {TypeError} When a node would advertise beyond loopback without protection. */
  assertProtected(action: string, advertiseAddr: string, secrets: Secrets): void {
    const remedy = isLoopbackAddr(advertiseAddr) ? undefined : secretRemedy(secrets, this.#tls);
    if (remedy === undefined) return;
    throw new TypeError(
      `Cannot ${action} as it advertises ${advertiseAddr}, where other machines can reach it. ${remedy}`,
    );
  }

  /**
   * Has the callers of a member checked, unless it has a long secret or admits anyone. The settings
   * of its server are not visible from here, so only a request shows who can reach it.
   *
   * @param warn Called once for each kind of caller that is refused.
   */
  protect(protocol: string, secrets: Secrets, warn: (message: string) => void): void {
    const { secret, acceptedSecrets, isOpen } = secrets;
    const hasSecret = secret !== undefined;
    if (hasSecret ? areShort([secret, ...acceptedSecrets]) : !isOpen) {
      this.#protected.set(protocol, { hasSecret, warn, warned: new Set() });
    } else this.#protected.delete(protocol);
  }

  /** Whether a request may deliver packets or open a stream. */
  admits(request: Request, env: unknown): boolean {
    for (const { hasSecret, warn, warned } of this.#protected.values()) {
      const refusal = this.#refusalOf(request, env, hasSecret);
      if (refusal === undefined) continue;
      if (!warned.has(refusal)) warn(refusal);
      warned.add(refusal);
      return false;
    }
    return true;
  }

  #refusalOf(request: Request, env: unknown, hasSecret: boolean): string | undefined {
    if (this.#tls !== undefined) {
      if (hasVerifiedClient(request, env)) return undefined;
      if (!hasSecret) return REFUSALS.unverified;
    }
    const from = remoteAddrOf(request, env);
    if (from === "unknown") return hasSecret ? REFUSALS.unknownWithShortSecret : REFUSALS.unknown;
    if (isFromThisMachine(request, from) && !request.headers.has("origin")) return undefined;
    return hasSecret ? REFUSALS.remoteWithShortSecret : REFUSALS.remote;
  }
}

/** Whether the server has verified the caller's certificate. */
export function hasVerifiedClient(request: Request, env: unknown): boolean {
  if (verifiedRequests.has(request)) return true;
  const socket = isNodeEnv(env) ? env.incoming.socket as TLSSocket | undefined : undefined;
  // On Node 26.0.0, `authorized` is true for a resumed session without a certificate.
  return socket?.authorized === true && socket.getPeerCertificate()?.raw !== undefined;
}

/**
 * Whether a request comes from loopback, shows no proxy, and was sent by no web page of another host.
 * A default nginx shows only by `connection: close`, and a default HAProxy by the public host.
 *
 * @param from The caller's address.
 */
export function isFromThisMachine(
  { url, headers }: Pick<Request, "url" | "headers">,
  from: string,
): boolean {
  return isLoopbackAddr(from) &&
    ![...PROXY_HEADERS, ...MESH_HEADERS].some((name) => headers.has(name)) &&
    headers.get("connection") !== "close" &&
    [url, headers.get("origin") ?? url].every((one) => isLoopbackAddr(one.split("/")[2] ?? ""));
}
