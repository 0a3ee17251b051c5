/**
 * The service on a port of its own: `Deno.serve` and `Bun.serve` send no trailers, and gRPC ends each call with some.
 *
 * @module
 */
import { notify } from "../kit/logger.ts";
import { once } from "node:events";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import type { Cluster } from "../cluster/cluster.ts";
import { internalsOf } from "../cluster/member/internals.ts";
import { hostPort, isLoopbackAddr, splitHostPort } from "../kit/pure/ip.ts";
import { misuse } from "../kit/pure/options.ts";
import { secretRemedy } from "../transport/secure/secret_options.ts";
import { ServerCertificates } from "../transport/tls/credentials.ts";
import {
  clientCertOptions,
  credentialsOf,
  hold,
  isAdmitted,
} from "../transport/server/server_sockets.ts";
import type { ClientTlsOptions } from "../transport/http2/options.ts";
import type { Listener, ServerTlsOptions } from "../transport/server/listen.ts";
import { createListener } from "../transport/server/listener.ts";
import { NodeConnections } from "../transport/server/node_connections.ts";
import { Requests } from "../transport/server/requests.ts";
import { type MigrationHandler, migrationHandler } from "./handler.ts";
import { ACTION, checkOptions, type MigrationOptions } from "./context.ts";
import { assertSupportedRuntime } from "../kit/runtime_version.ts";

/** Options of {@link serveMigration}. */
export interface ServeMigrationOptions extends MigrationOptions {
  /** `host:port` or `:port`; 0 takes a free port. Without a host: that of the member's `addr`. @default {":9000"} */
  readonly listen?: string;
  /** Required beyond loopback, as calls carry the secret, unless the member's `encryption` is `"off"`. @default {undefined} the member's `tls`, if any: callers then show a certificate */
  readonly tls?: ServerTlsOptions;
  /** Gives up, and closes the port. */
  readonly signal?: AbortSignal;
}

/** The HTTP/2 receive window. The default of 64 KiB allows 6 MB a second over 10 ms. */
const WINDOW_BYTES = 1024 * 1024;

/**
 * Opens a port where gRPC programs with the cluster's secret stream partitions in and out, and advertises it as the service
 * `migration`, unless the member's options name one. It closes with the member.
 *
 * @example Usage
 * ```ts
 * import { Cluster, type DataProvider } from "@ck/cluster";
 * import { serveMigration } from "@ck/cluster/migrate";
 * import { assertEquals } from "@std/assert";
 *
 * const tables = new Map();
 * const provide: DataProvider = {
 *   durable: false,
 *   export: (partition) => tables.get(partition) ?? [],
 *   import: async (partition, entries) => tables.set(partition, await Array.fromAsync(entries)),
 *   remove: (partition) => tables.delete(partition),
 * };
 * await using cluster = await Cluster.join({ listen: "127.0.0.1:0", secret: "change me", replicas: 1, provide });
 * await using server = await serveMigration(cluster, { listen: ":0" });
 *
 * assertEquals(cluster.self.services.migration, server.addr);
 * ```
 *
 * @throws {TypeError | RangeError} When the member has no `secret`, there is no `provide`, or an option is wrong. Beyond
 * loopback, also when `tls` is missing or the secret is short.
 * @throws {Error} When the member does not run, or the port is taken. Nothing is left open.
 */
export async function serveMigration(
  cluster: Cluster,
  options: ServeMigrationOptions = {},
): Promise<Listener> {
  const runtime = internalsOf(cluster, ACTION).running(ACTION);
  checkOptions(options, cluster.config, ["listen", "tls", "signal"]);
  const { listen = ":9000", tls = mutual(runtime.options.tls), signal, ...rest } = options;
  const [, host, port] = /^\[?(.*?)\]?:(\d{1,5})$/.exec(listen) ?? [];
  if (port === undefined) {
    throw new TypeError(misuse(ACTION, "'listen' must be host:port or :port", listen));
  }
  const hostname = host || splitHostPort(cluster.self.addr)!.host;
  const wanted = hostPort(hostname, Number(port));
  if (tls === undefined && runtime.options.encryption !== "off" && !isLoopbackAddr(hostname)) {
    throw new TypeError(
      `Cannot ${ACTION} as calls to ${wanted} would carry the secret in plaintext: give 'tls', or listen on 127.0.0.1. ` +
        `On a network that is already encrypted, give the member encryption: "off" or CK_ENCRYPTION=off`,
    );
  }
  const remedy = secretRemedy(runtime.options, runtime.options.tls, "CK_SECRET");
  if (remedy !== undefined && !isLoopbackAddr(hostname)) {
    throw new TypeError(`Cannot ${ACTION} as other machines can reach ${wanted}. ${remedy}`);
  }
  signal?.throwIfAborted();
  const closed = new AbortController();
  const requests = new Requests();
  const connections = new NodeConnections(requests);
  const handler = migrationHandler(cluster, { ...rest, signal: closed.signal });
  const server = http2Server(handler, tls, connections);
  const sockets = new Set<Socket>();
  server.on("connection", (socket) => hold(socket.setNoDelay(true), sockets));
  let closing: Promise<void> | undefined;
  const close = () =>
    closing ??= new Promise((resolve) => {
      closed.abort();
      server.close(() => resolve());
      for (const socket of sockets) socket.destroy();
    });
  try {
    await once(server.listen(Number(port), hostname), "listening");
    runtime.watchers.subscribe(() => {}, close);
    signal?.addEventListener("abort", close);
    const bound = server.address() as AddressInfo;
    const addr = hostPort(bound.address, bound.port);
    if (runtime.options.member.services?.migration === undefined) {
      const migration = ["0.0.0.0", "::"].includes(bound.address) ? `:${bound.port}` : addr;
      await cluster.updateSelf(
        { services: { ...cluster.self.services, migration } },
        signal && { signal },
      );
    }
    signal?.throwIfAborted();
    return Object.freeze(createListener(
      {
        hostname: bound.address,
        port: bound.port,
        abort: connections.abort,
        cut: connections.cut,
        drain: () => connections.drain(server),
        close,
      },
      requests,
      undefined,
    ));
  } catch (error) {
    await close();
    throw error;
  }
}

function mutual(tls: ClientTlsOptions | undefined): ServerTlsOptions | undefined {
  if (tls === undefined) return undefined;
  const { serverName: _, rejectUnauthorized: __, ...credentials } = tls;
  return { ...credentials, requestClientCert: true };
}

function http2Server(
  handler: MigrationHandler,
  tls: ServerTlsOptions | undefined,
  connections: NodeConnections,
): Server {
  assertSupportedRuntime("listen");
  const settings = { initialWindowSize: WINDOW_BYTES, maxConcurrentStreams: 100 };
  const http2 = createHttp2Server({ settings, maxSessionMemory: 256 }, handler);
  http2.on("session", connections.addSession);
  http2.prependListener("request", (_, response) => connections.track(response));
  http2.on("sessionError", () => {});
  http2.on("session", (session) => session.setLocalWindowSize(4 * WINDOW_BYTES));
  const serve = (socket: Socket) => http2.emit("connection", socket);
  if (tls === undefined) return createServer(serve);
  const certificates = new ServerCertificates(tls);
  const server = createTlsServer(
    { ALPNProtocols: ["h2"], ...credentialsOf(certificates.current), ...clientCertOptions(tls) },
    (socket) => isAdmitted(socket, tls, certificates.current) && serve(socket),
  );
  server.on(
    "tlsClientError",
    (error) => notify("onHandshakeFailed", () => tls.onHandshakeFailed?.(error)),
  );
  return server.prependListener(
    "connection",
    () => certificates.renew((next) => server.setSecureContext(credentialsOf(next))),
  );
}
