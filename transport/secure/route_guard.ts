/**
 * The security state that an HTTP transport shares with the member above it.
 *
 * @module
 */
import type { TLSSocket } from "node:tls";
import { isLoopbackAddr } from "../../kit/pure/ip.ts";
import { isNodeEnv, remoteAddrOf } from "../http2/http_version.ts";
import type { Transport } from "../transport.ts";

/** The key of a transport's {@link RouteGuard}. */
export const ROUTE_GUARD: unique symbol = Symbol("routeGuard");

/** The requests whose client certificate `listen()` has verified. */
export const verifiedRequests: WeakSet<Request> = new WeakSet();

/** Browsers and reverse proxies add these. Members reach each other directly, and the public must not. */
const OUTSIDE_HEADERS = ["origin", "forwarded", "x-forwarded-for", "x-real-ip"];

const OPEN =
  "anyone who reaches the server that mounts routes() can join, as there is no secret: give all members one 'secret'";
const UNVERIFIED =
  "this member cannot verify the certificates of its callers, so anyone who reaches its server may be able to join: give all members one 'secret', or serve routes() by listen() with 'tls.requestClientCert'";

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
  return OUTSIDE_HEADERS.some((name) => headers.has(name));
}

/** Tells the routes whether callers are trusted, and warns members that trust anyone. */
export class RouteGuard {
  /** Whether callers must prove a secret, so that the routes should buffer little for them. */
  hasSecret: boolean = false;
  /** Whether the transport dials with TLS and verifies the server. */
  readonly hasVerifiedTls: boolean;
  readonly #hasTls: boolean;
  /** By protocol, as a shared transport has two members. */
  readonly #unwarned = new Map<string, (message: string) => void>();

  constructor(tls: { readonly rejectUnauthorized?: boolean } | undefined) {
    this.#hasTls = tls !== undefined;
    this.hasVerifiedTls = tls !== undefined && tls.rejectUnauthorized !== false;
  }

  /**
   * Warns a member without a secret once. On loopback or with TLS that waits for a request that
   * shows the risk, since the server's settings are not visible from here.
   */
  warnIfOpen(protocol: string, advertiseAddr: string, warn: (message: string) => void): void {
    if (this.#hasTls || isLoopbackAddr(advertiseAddr)) this.#unwarned.set(protocol, warn);
    else warn(OPEN);
  }

  /** Called for each request that opens a stream. */
  inspect(request: Request, env: unknown): void {
    if (this.#unwarned.size === 0) return;
    if (this.#hasTls ? hasVerifiedClient(request, env) : isLocalRequest(request, env)) return;
    for (const warn of this.#unwarned.values()) warn(this.#hasTls ? UNVERIFIED : OPEN);
    this.#unwarned.clear();
  }
}

/** Whether the server has verified the caller's certificate. */
export function hasVerifiedClient(request: Request, env: unknown): boolean {
  if (verifiedRequests.has(request)) return true;
  const socket = isNodeEnv(env) ? env.incoming.socket as TLSSocket | undefined : undefined;
  // On Node 26.0.0, `authorized` is true for a resumed session without a certificate.
  return socket?.authorized === true && socket.getPeerCertificate()?.raw !== undefined;
}

/** A default nginx shows only by `connection: close`, and a default HAProxy by the public host. */
export function isLocalRequest(request: Request, env: unknown): boolean {
  const from = remoteAddrOf(request, env);
  return (from === "unknown" || isLoopbackAddr(from)) && !isFromOutside(request) &&
    request.headers.get("connection") !== "close" &&
    isLoopbackAddr(request.url.split("/")[2] ?? "");
}
