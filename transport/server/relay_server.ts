/**
 * A socket server that relays HTTP to `Deno.serve` or `Bun.serve` on loopback. The inner server
 * accepts requests only from the relay.
 *
 * Neither runtime's server can hand off a socket for a direct stream. `Deno.serve` also cannot
 * request client certificates or rotate its own, and a client's GOAWAY crashes `node:http2` on Deno
 * (denoland/deno#36788).
 *
 * @module
 */
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { systemClock } from "../../kit/clock.ts";
import { within } from "../../kit/scheduling/clock_waits.ts";
import { reportHandshake } from "./guard.ts";
import { hidingGoaway } from "./goaway.ts";
import { pipeDelayingFin } from "./half_close.ts";
import { timeoutsOf } from "./limits.ts";
import type {
  ListenOptions,
  MemberPort,
  Relay,
  RuntimeServer,
  ServerTlsOptions,
} from "./listen_types.ts";
import { copyOf } from "./request_copy.ts";
import { sniff } from "../direct/sniff.ts";
import { withLocalFault } from "../tls/certificate_fault.ts";
import { ServerCertificates } from "../tls/credentials.ts";
import { remoteAddrOf } from "../http2/http_version.ts";
import { bind, clientCertOptions, credentialsOf, hold, isAdmitted } from "./server_sockets.ts";
import { loadModule } from "../../kit/load_module.ts";

const HANDSHAKE_TIMEOUT_MS = 10_000;
/** The time for the close frames of WebSockets to pass. A client that does not read is then cut off. */
const CLOSE_TIMEOUT_MS = 1_000;

async function tlsServer(tls: ServerTlsOptions, accept: (socket: Socket) => void): Promise<Server> {
  const certificates = new ServerCertificates(tls);
  const server = (await loadModule("node:tls", () => import("node:tls"))).createServer({
    ALPNProtocols: ["h2", "http/1.1"],
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    ...credentialsOf(certificates.current),
    ...clientCertOptions(tls),
  }, (socket) => void (isAdmitted(socket, tls, certificates.current) && accept(socket)));
  server.on("tlsClientError", (error: Error) => {
    reportHandshake(tls, withLocalFault(error, certificates.current.cert));
  });
  return server.prependListener("connection", () => {
    certificates.renew((next) => server.setSecureContext(credentialsOf(next)));
  });
}

/** The inner server sees cleartext. Its request is kept where possible, as Deno upgrades only the original. */
function withHttpsUrl(request: Request): Request {
  if (!request.url.startsWith("http:")) return request;
  const url = `https:${request.url.slice("http:".length)}`;
  // Body limits copy a chunked request, and a copy ignores an overridden property.
  return request.headers.has("transfer-encoding") && request.body !== null
    ? copyOf(request, { url })
    : Object.defineProperty(request, "url", { value: url });
}

interface Client {
  readonly remoteAddr: object;
  readonly cancelHeadersTimeout: () => void;
  readonly sockets: readonly [outside: Socket, inside: Socket];
  isWebSocket?: boolean;
}

/** @param listenInner Starts the runtime's own server on a free loopback port. */
export async function listenRelayed(
  options: ListenOptions,
  listenInner: (fetch: ListenOptions["fetch"], relay: Relay) => RuntimeServer,
  member: MemberPort | undefined,
): Promise<RuntimeServer> {
  /** The client behind each socket of the relay, by that socket's local address. */
  const remotes = new Map<string, Client>();
  const sockets = new Set<Socket>();
  /** The clients' sockets that have a socket to the inner server. */
  const relayed = new Set<Socket>();
  /** Those of them that a shutdown no longer waits for. */
  const abandoned = new WeakSet<Socket>();
  const outsides = new WeakMap<Request, Socket>();
  const { headersMs, idleMs } = timeoutsOf(options);
  const relay = (outside: Socket, isHttp2 = Reflect.get(outside, "alpnProtocol") === "h2") => {
    const hangUp = () => outside.destroy();
    const timer = headersMs === 0 || isHttp2 ? undefined : setTimeout(hangUp, headersMs);
    const cancelHeadersTimeout = () => clearTimeout(timer);
    outside.on("close", cancelHeadersTimeout);
    if (idleMs > 0) outside.setTimeout(idleMs, hangUp);
    outside.allowHalfOpen = member !== undefined && !isHttp2;
    const remoteAddr = {
      hostname: outside.remoteAddress ?? "",
      port: outside.remotePort ?? 0,
      transport: "tcp",
    };
    const inside = connect(inner.port, "127.0.0.1");
    sockets.add(inside);
    relayed.add(outside);
    if (member !== undefined) inside.on("close", member.keepAlive.add(inside));
    for (const socket of [outside, inside]) socket.setNoDelay(true).on("error", () => {});
    let local = "";
    inside.once("connect", () => {
      remotes.set(local = `127.0.0.1:${inside.localPort}`, {
        remoteAddr,
        cancelHeadersTimeout,
        sockets: [outside, inside],
      });
      if (member === undefined) outside.on("data", hidingGoaway());
      if (outside.allowHalfOpen) pipeDelayingFin(outside, inside);
      else outside.pipe(inside);
      inside.pipe(outside);
    });
    inside.on("close", () => {
      remotes.delete(local);
      sockets.delete(inside);
      outside.destroySoon();
    });
    outside.on("close", () => {
      relayed.delete(outside);
      inside.destroy();
    });
  };
  const accept = member === undefined ? relay : (socket: Socket) =>
    sniff(
      socket,
      (protocol) =>
        protocol === "direct" ? member.onDirect(socket) : relay(socket, protocol === "http2"),
    );
  const server = options.tls === undefined
    ? createServer(accept)
    : await tlsServer(options.tls, accept);
  server.prependListener("connection", (socket: Socket) => hold(socket, sockets));
  const inner = listenInner((request, env) => {
    const client = remotes.get(remoteAddrOf(request, env));
    if (client === undefined) return new Response(null, { status: 403 });
    client.cancelHeadersTimeout();
    client.isWebSocket = member === undefined && request.headers.has("sec-websocket-key");
    const { remoteAddr, sockets: [outside] } = client;
    if (member === undefined) outsides.set(request, outside);
    return options.fetch(options.tls === undefined ? request : withHttpsUrl(request), {
      remoteAddr,
    });
  }, {
    abandon: (request) => void (outsides.has(request) && abandoned.add(outsides.get(request)!)),
    drop: (request) => outsides.get(request)?.destroy(),
  });
  await bind(server, options, member).catch(async (error) => {
    await inner.close();
    throw error;
  });
  const { address, port } = server.address() as AddressInfo;
  let closed: Promise<void> | undefined;
  const closePort = () => closed ??= new Promise((resolve) => server.close(() => resolve()));
  return {
    hostname: address,
    port,
    abort: inner.abort,
    cut: inner.cut,
    drain(elapsedMs) {
      void closePort();
      const { isWriting, isClosed } = inner.drain(elapsedMs);
      const isRelaying = relayed.values().some((one) =>
        one.writableLength > 0 && !abandoned.has(one)
      );
      return {
        isWriting: isWriting || isRelaying,
        isClosed: isClosed && relayed.values().every(({ writableFinished }) => writableFinished),
      };
    },
    async close() {
      const closed = closePort();
      // The inner server's close frames must still pass.
      const spared = new Set(
        [...remotes.values()].flatMap((one) => one.isWebSocket ? one.sockets : []),
      );
      for (const socket of sockets) if (!spared.has(socket)) socket.destroy();
      await Promise.all([
        within(systemClock(), CLOSE_TIMEOUT_MS, closed).then(() =>
          spared.forEach((socket) => socket.destroy())
        ),
        inner.close(),
      ]);
    },
  };
}
