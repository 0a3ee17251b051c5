/**
 * One way to listen on Deno, Bun and Node, for examples, tests and programs that run on all three.
 *
 * @module
 */
import { hostPort } from "../../kit/pure/ip.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { guarded } from "./guard.ts";
import { assertLimits, limitingBodies, MAX_LIMITS, timeoutsOf } from "./limits.ts";
import type { Listener, ListenOptions, MemberPort } from "./listen_types.ts";
import { deferringUpgrades, websocket } from "../websocket/bun.ts";
import { DenoSockets } from "../websocket/deno_sockets.ts";
import { verifiedRequests } from "../secure/route_guard.ts";
import { defaultLogger, notify } from "../../kit/logger.ts";
import { assertDenoSupports } from "../../kit/runtime_version.ts";
import { loadModule } from "../../kit/load_module.ts";

export type { Listener, ListenOptions, ServerTlsOptions } from "./listen_types.ts";

interface DenoAddr {
  readonly hostname: string;
  readonly port: number;
}

interface DenoServe {
  readonly permissions: { querySync(permission: object): { readonly state: string } };
  serve(
    options: Record<string, unknown>,
    handler: (
      request: Request,
      info: { readonly remoteAddr: DenoAddr },
    ) => Response | Promise<Response>,
  ): {
    readonly addr: DenoAddr;
    readonly finished: Promise<void>;
    unref(): void;
  };
}

interface BunServe {
  serve(options: Record<string, unknown>): {
    readonly port: number;
    readonly address: { readonly address: string };
    stop(closeActiveConnections?: boolean): Promise<void>;
    unref(): void;
  };
}

/**
 * Listens for HTTP/1.1 and HTTP/2 on one port. It uses `Deno.serve`, `Bun.serve({ http2: true })`,
 * or `node:http2` and `node:http` selected by a connection's first bytes. With TLS it uses
 * `node:http2` (on Deno, `node:tls` in front of `Deno.serve`) to support mutual TLS and certificate
 * rotation.
 *
 * @example Usage
 * ```ts
 * import { listen } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * const listener = await listen({ fetch: () => new Response("hello") });
 * const response = await fetch(`http://${listener.addr}/`);
 * assertEquals(await response.text(), "hello");
 * await listener.close();
 * ```
 *
 * @throws {Error} When the address cannot be listened on; `cause` is the runtime's own error.
 * Also when this version of Deno cannot serve `tls`.
 * @throws {TypeError} When an option is unknown, `fetch` is not a function, or a key or certificate
 * is missing or invalid.
 * @throws {RangeError} When a limit is out of range.
 */
export function listen(options: ListenOptions): Promise<Listener> {
  return listenWith(options, undefined);
}

/** {@link listen} for the members' port, which also accepts direct streams where it can. */
export async function listenWith(
  options: ListenOptions,
  member: MemberPort | undefined,
): Promise<Listener> {
  check(options);
  options.signal?.throwIfAborted();
  const hostname = options.hostname?.replace(/^\[(.*)\]$/, "$1") ?? "127.0.0.1"; // Strips IPv6 brackets.
  const fetch = guarded(
    limitingBodies((request, env) => {
      if (options.tls?.requestClientCert) verifiedRequests.add(request);
      return options.fetch(request, env);
    }, options.maxBodyBytes),
  );
  try {
    const listener = await listenHere({ ...options, hostname, fetch }, member);
    warnIfCaIsUnused(options, listener);
    return listener;
  } catch (cause) {
    options.signal?.throwIfAborted();
    if (cause instanceof TypeError || cause instanceof RangeError) throw cause; // Already descriptive.
    const address = hostPort(hostname, options.port ?? 0);
    const { message } = cause as Error;
    throw new Error(`Cannot listen on ${address} as the system refuses it: ${message}`, { cause });
  }
}

function warnIfCaIsUnused({ tls }: ListenOptions, { addr }: Listener): void {
  if (tls === undefined || tls.requestClientCert !== undefined) return;
  notify("tls.certificates", () => {
    if ((tls.certificates?.() ?? tls).ca === undefined) return;
    defaultLogger(false).warn(
      "listen() has a 'ca' but admits clients without a certificate: set 'tls.requestClientCert' to true for mutual TLS, or to false if that is intended",
      { addr },
    );
  });
}

const KNOWN: readonly string[] = [
  "fetch",
  "hostname",
  "port",
  "tls",
  "signal",
  "websocket",
  ...Object.keys(MAX_LIMITS),
];

function check(options: ListenOptions): void {
  assertKnown("listen", options, KNOWN);
  assertLimits(options);
  checkWebsocket(options);
  const { tls } = options;
  if (tls) assertDenoSupports("listen", tls.requestClientCert ? "mutual TLS" : "a TLS server");
  const kind = typeof options.fetch;
  if (kind === "function") return;
  throw new TypeError(
    `Cannot listen as 'fetch' must be a function, such as app.fetch: current value is of type ${kind}`,
  );
}

function checkWebsocket({ websocket, tls }: ListenOptions): void {
  if (websocket === undefined) return;
  if (typeof Object(websocket).message !== "function") {
    throw new TypeError(
      "Cannot listen as 'websocket' must be Bun's handlers, with a 'message' function: Deno and Node need no option",
    );
  }
  if (tls === undefined || !("Bun" in globalThis)) return;
  throw new TypeError(
    "Cannot listen as Bun serves 'tls' without its 'websocket' handlers: omit them, and use upgradeWebSocket of @hono/node-server",
  );
}

/** {@link ListenOptions} with an address to listen on. */
type BindOptions = ListenOptions & { readonly hostname: string };

async function listenHere(options: BindOptions, member: MemberPort | undefined): Promise<Listener> {
  const { Deno, Bun } = globalThis as { Deno?: DenoServe; Bun?: BunServe };
  if (Deno === undefined && (Bun === undefined || options.tls !== undefined)) {
    const { listenNode } = await loadModule(
      "transport/server/node_server",
      () => import("./node_server.ts"),
    );
    return await listenNode(options, member);
  }
  const native = (bindOptions: BindOptions) =>
    Deno === undefined
      ? listenBun(Bun!, bindOptions, member?.keepAlive)
      : listenDeno(Deno, bindOptions, member?.keepAlive);
  const mayRelay = Deno === undefined ||
    Deno.permissions.querySync({ name: "net", host: "127.0.0.1" }).state === "granted";
  // `Deno.serve` has no timeouts.
  const needsRelay = options.tls !== undefined ||
    (Deno !== undefined && [options.headersTimeoutMs, options.idleTimeoutMs].some(Number.isFinite));
  if (!needsRelay && (member === undefined || !mayRelay)) return native(options);
  const { listenRelayed } = await loadModule(
    "transport/server/relay_server",
    () => import("./relay_server.ts"),
  );
  return await listenRelayed(
    options,
    (fetch) => native({ hostname: "127.0.0.1", fetch, headersTimeoutMs: Infinity }),
    member,
  );
}

function listenDeno(
  runtime: DenoServe,
  options: BindOptions,
  keepAlive: KeepAlive | undefined,
): Listener {
  const abort = new AbortController();
  const sockets = new DenoSockets();
  const server = runtime.serve({
    hostname: options.hostname,
    port: options.port ?? 0,
    signal: abort.signal,
    onListen: () => {},
  }, (request, info) => {
    const response = options.fetch(request, info);
    return "then" in response ? response.then(sockets.track) : sockets.track(response);
  });
  keepAlive?.add(server);
  const { hostname, port } = server.addr;
  return listener(hostname, port, options.signal, () => {
    sockets.close();
    abort.abort();
    return server.finished;
  });
}

/** Bun checks timeouts every 4 s, so one may fire that much early. */
function bunSeconds(ms: number): number {
  return ms === 0 ? 0 : Math.ceil(ms / 1_000) + 4;
}

function listenBun(
  runtime: BunServe,
  options: BindOptions,
  keepAlive: KeepAlive | undefined,
): Listener {
  const { headersMs, idleMs } = timeoutsOf(options);
  const fetch = deferringUpgrades(options.fetch, options.websocket !== undefined);
  const server = runtime.serve({
    hostname: options.hostname,
    port: options.port ?? 0,
    http2: true,
    // Applies until the headers are complete; then the request gets its own.
    idleTimeout: bunSeconds(headersMs),
    // A connection between peers is one request; by default it ends after 128 MiB.
    maxRequestBodySize: Infinity,
    websocket: websocket(options.websocket),
    fetch(request: Request, env: { timeout(request: Request, seconds: number): void }) {
      if (idleMs !== headersMs) env.timeout(request, bunSeconds(idleMs));
      return fetch(request, env);
    },
  });
  keepAlive?.add(server);
  const { address } = server.address; // `hostname` may be an unresolved name.
  return listener(address, server.port, options.signal, () => server.stop(true));
}

function listener(
  hostname: string,
  port: number,
  signal: AbortSignal | undefined,
  stop: () => Promise<void>,
): Listener {
  let closing: Promise<void> | undefined;
  const close = () => {
    signal?.removeEventListener("abort", close);
    closing ??= stop();
    return closing;
  };
  signal?.addEventListener("abort", close, { once: true });
  return {
    addr: hostPort(hostname, port),
    port,
    close,
    [Symbol.asyncDispose]: close,
  };
}
