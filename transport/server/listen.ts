/**
 * One way to listen on Deno, Bun and Node, for examples, tests and programs that run on all three.
 *
 * @module
 */
import { hostPort } from "../../kit/pure/ip.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { type BunServe, listenBun } from "./bun_server.ts";
import { type DenoServe, listenDeno } from "./deno_server.ts";
import { guarded } from "./guard.ts";
import { assertLimits, limitingBodies, MAX_LIMITS } from "./limits.ts";
import type {
  BindOptions,
  Listener,
  ListenOptions,
  MemberPort,
  Relay,
  RuntimeServer,
} from "./listen_types.ts";
import { createListener } from "./listener.ts";
import { nativeResponse } from "./native_response.ts";
import { openListeners, Requests } from "./requests.ts";
import { verifiedRequests } from "../secure/route_guard.ts";
import { defaultLogger, notify } from "../../kit/logger.ts";
import { assertSupportedRuntime } from "../../kit/runtime_version.ts";
import { loadModule } from "../../kit/load_module.ts";

export type { Listener, ListenOptions, ServerTlsOptions, ShutdownOptions } from "./listen_types.ts";

/**
 * Listens for HTTP/1.1 and HTTP/2 on one port. It uses `Deno.serve`, `Bun.serve({ http2: true })`,
 * or `node:http2` and `node:http` selected by a connection's first bytes. With TLS it uses
 * `node:http2` (on Deno, `node:tls` in front of `Deno.serve`) to support mutual TLS and certificate
 * rotation.
 *
 * A `Cluster` member that closes on a signal also drains the listeners of its process.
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
  const handler = guarded(
    limitingBodies((request, env) => {
      if (options.tls?.requestClientCert) verifiedRequests.add(request);
      return options.fetch(request, env);
    }, options.maxBodyBytes),
  );
  const requests = new Requests();
  const fetch = member === undefined ? requests.tracking(handler) : handler;
  try {
    const server = await listenHere({ ...options, hostname, fetch }, requests, member);
    const listener = createListener(server, requests, options.signal);
    if (member === undefined) openListeners.set(listener, requests);
    if (options.signal?.aborted) await listener.close();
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
  assertSupportedRuntime("listen");
  assertKnown("listen", options, KNOWN);
  assertLimits(options);
  checkWebsocket(options);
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

async function listenHere(
  options: BindOptions,
  requests: Requests,
  member: MemberPort | undefined,
): Promise<RuntimeServer> {
  const { Deno, Bun } = globalThis as { Deno?: DenoServe; Bun?: BunServe };
  if (Deno === undefined && (Bun === undefined || options.tls !== undefined)) {
    const { listenNode } = await loadModule(
      "transport/server/node_server",
      () => import("./node_server.ts"),
    );
    return await listenNode(options, requests, member);
  }
  const found = nativeResponse();
  const Native = found instanceof Promise ? await found : found;
  const native = (bindOptions: BindOptions, relay?: Relay) =>
    Deno === undefined
      ? listenBun(Bun!, Native, bindOptions, requests, member)
      : listenDeno(Deno, Native, bindOptions, requests, member, relay);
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
    (fetch, relay) => native({ hostname: "127.0.0.1", fetch, headersTimeoutMs: Infinity }, relay),
    member,
  );
}
