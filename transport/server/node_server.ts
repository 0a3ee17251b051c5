/**
 * A server over `node:http2` and `@hono/node-server` that speaks HTTP/1.1 and HTTP/2 on one port, with or without TLS.
 *
 * @module
 */
import {
  createServer as createHttp1Server,
  type IncomingMessage,
  type Server as Http1Server,
} from "node:http";
import {
  createSecureServer,
  createServer as createHttp2Server,
  type Http2SecureServer,
  type Http2Server,
} from "node:http2";
import {
  type AddressInfo,
  createServer as createTcpServer,
  type Server,
  type Socket,
} from "node:net";
import { getRequestListener, type HttpBindings } from "@hono/node-server";
import { logFailure, reportHandshake } from "./guard.ts";
import { respondAfterFin } from "./half_close.ts";
import { timeoutsOf } from "./limits.ts";
import type { ListenOptions, MemberPort, RuntimeServer, ServerTlsOptions } from "./listen_types.ts";
import { NodeConnections } from "./node_connections.ts";
import { sniff } from "../direct/sniff.ts";
import { honoUpgrade } from "../websocket/hono_node.ts";
import { upgradeListener } from "../websocket/node.ts";
import { withLocalFault } from "../tls/certificate_fault.ts";
import { ServerCertificates } from "../tls/credentials.ts";
import { plainGet, realRequest } from "./node_request.ts";
import type { Requests } from "./requests.ts";
import { send } from "./node_response.ts";
import { BASE_PATH } from "../http2/protocol.ts";
import { bind, clientCertOptions, credentialsOf, hold, isAdmitted } from "./server_sockets.ts";

/**
 * MB a session may hold before Node resets new streams with ENHANCE_YOUR_CALM. Its default of 10 is less than one large state exchange
 * beside a few connections.
 */
const SESSION_MEMORY_MB = 256;

/**
 * Bun starts the handshake before it emits "connection", so a renewal then affects only the
 * next one. Polling bounds the use of an old certificate.
 */
const BUN_RENEWAL_MS = 1_000;

/**
 * Listens with `node:http2`. Not for Deno, where a client's GOAWAY crashes it
 * (denoland/deno#36788).
 */
export async function listenNode(
  options: ListenOptions,
  requests: Requests,
  member?: MemberPort,
): Promise<RuntimeServer> {
  options.signal?.throwIfAborted();
  const connections = new NodeConnections(requests);
  const respond = getRequestListener(
    (request, env) => options.fetch(isPeerRequest(env) ? request : realRequest(request, env), env),
    // HTTP/1.0 needs no `Host`, and the health checks of HAProxy send none.
    { overrideGlobalObjects: false, hostname: "localhost" },
  );
  const handle: RequestListener = (incoming, outgoing) => {
    const env = { incoming, outgoing } as HttpBindings;
    if (incoming.httpVersionMajor === 1) connections.addResponse(env.incoming.socket, env.outgoing);
    if (member !== undefined && incoming.httpVersionMajor === 1) {
      if (isPeerRequest(env)) env.incoming.socket.allowHalfOpen = false;
      else respondAfterFin(env.incoming.socket, env.outgoing);
    }
    const isPeer = isPeerRequest(env);
    if (!isPeer) connections.track(env.outgoing);
    const request = isPeer ? undefined : plainGet(env);
    // `respond` rejects when Node refuses a header, because it sends its error response with the same headers.
    const sent = request === undefined
      ? respond(incoming, outgoing)
      : send(options.fetch(request, env), env.outgoing);
    return sent.catch((error) => {
      logFailure("a response could not be sent", error);
      outgoing.destroy(error);
    });
  };
  const sockets = new Set<Socket>();
  const server = options.tls === undefined
    ? cleartext(handle, options, connections, member)
    : upgrading(configured(secure(handle, options.tls), options, member), options, connections)
      .on("session", connections.addSession);
  server.on("connection", (socket: Socket) => hold(socket, sockets));
  await bind(server, options, member);
  connections.watchBodies(server);
  const { address, port } = server.address() as AddressInfo;
  return {
    hostname: address,
    port,
    abort: connections.abort,
    cut: connections.cut,
    drain: () => connections.drain(server),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of sockets) socket.destroy();
      }),
  };
}

/** Whether a request is for the transport's routes, which read the underlying stream directly. */
function isPeerRequest(env: { readonly incoming: { readonly url?: string | undefined } }): boolean {
  return env.incoming.url?.startsWith(BASE_PATH) === true;
}

type RequestListener = ReturnType<typeof getRequestListener>;

/** Sets the timeouts of a server that speaks HTTP/1, before it listens. */
function configured<S extends Http1Server | Http2SecureServer>(
  server: S,
  options: ListenOptions,
  member: MemberPort | undefined,
): S {
  const { headersMs, idleMs, keepAliveMs } = timeoutsOf(options);
  return Object.assign(server, {
    timeout: idleMs,
    keepAliveTimeout: keepAliveMs,
    requestTimeout: 0,
    headersTimeout: headersMs,
    ...(headersMs > 0 && { connectionsCheckingInterval: Math.ceil(headersMs / 3) }),
    httpAllowHalfOpen: member !== undefined,
  });
}

/**
 * Enables WebSocket upgrades. Other upgrade offers, as from `curl --http2`, remain ordinary
 * requests.
 */
function upgrading<S extends Server>(
  server: S,
  options: ListenOptions,
  { addUpgrade }: NodeConnections,
): S {
  server.on("upgrade", upgradeListener(options.fetch, honoUpgrade, addUpgrade));
  return Object.assign(server, { shouldUpgradeCallback: isWebSocket });
}

function isWebSocket({ headers }: IncomingMessage): boolean {
  return headers.upgrade?.toLowerCase() === "websocket";
}

/** `node:http2` hangs up on HTTP/1 without TLS, so the first bytes decide which of two servers gets the socket. */
function cleartext(
  handle: RequestListener,
  options: ListenOptions,
  connections: NodeConnections,
  member?: MemberPort,
): Server {
  const http2: Http2Server = createHttp2Server({ maxSessionMemory: SESSION_MEMORY_MB }, handle);
  const http1: Http1Server = upgrading(
    configured(createHttp1Server(handle), options, member),
    options,
    connections,
  );
  http2.on("session", connections.addSession);
  http2.setTimeout(timeoutsOf(options).idleMs);
  http2.on("sessionError", () => {});
  const server = createTcpServer({ noDelay: true }, (socket) =>
    sniff(socket, (protocol) => {
      if (protocol === "direct" && member !== undefined) member.onDirect(socket);
      else (protocol === "http2" ? http2 : http1).emit("connection", socket);
    }));
  // Node enforces request timeouts only after "listening".
  server.once("listening", () => http1.emit("listening"));
  server.once("close", () => http1.close());
  return server;
}

function secure(handle: RequestListener, tls: ServerTlsOptions): Http2SecureServer {
  const certificates = new ServerCertificates(tls);
  const server = createSecureServer({
    allowHTTP1: true,
    maxSessionMemory: SESSION_MEMORY_MB,
    ...credentialsOf(certificates.current),
    ...clientCertOptions(tls),
  }, handle);
  server.on("sessionError", () => {});
  server.on("tlsClientError", (error: Error) => {
    reportHandshake(tls, withLocalFault(error, certificates.current.cert));
  });
  if (tls.requestClientCert) {
    // Node's built-in listeners start reading requests, so they must run after authorization.
    const begin = server.listeners("secureConnection");
    server.removeAllListeners("secureConnection");
    server.on("secureConnection", (socket) => {
      if (isAdmitted(socket, tls, certificates.current)) {
        for (const each of begin) each.call(server, socket);
      }
    });
  }
  if (tls.certificates !== undefined) {
    const renew = () => certificates.renew((next) => server.setSecureContext(credentialsOf(next)));
    server.prependListener("connection", renew);
    if ("Bun" in globalThis) {
      const timer = setInterval(renew, BUN_RENEWAL_MS).unref();
      server.once("close", () => clearInterval(timer));
    }
  }
  return server;
}
