/**
 * WebSockets on `Bun.serve`, which has one set of handlers for all sockets of a server.
 *
 * @module
 */
import type { Handler as RequestHandler } from "../server/guard.ts";
import { acceptDeferred, respondDeferring } from "./deferred.ts";
import type { BunServer, SocketListener } from "./env.ts";
import { handshakeHeaders } from "./handshake.ts";
import { Heartbeat } from "./heartbeat.ts";

/** Marks the sockets that are not the application's. Shared, as hot reload loads this module again under open sockets. */
const LISTENER = Symbol.for("@ck/cluster socket");

interface BunSocket {
  readonly data?: { readonly [LISTENER]?: SocketListener; heartbeat?: Heartbeat };
  ping(): void;
  terminate(): void;
  send(data: string | Uint8Array): number;
  close(code: number, reason: string): void;
  getBufferedAmount(): number;
}

type Handler = (socket: BunSocket, ...rest: unknown[]) => unknown;

/**
 * Defers the upgrade until the handler responds.
 *
 * @param hasHandlers Whether the application has handlers for the sockets that it upgrades itself.
 */
export function deferringUpgrades(handler: RequestHandler, hasHandlers: boolean): RequestHandler {
  const respond = (request: Request, server: BunServer): Promise<Response> =>
    respondDeferring(
      request,
      () => handler(request, hasHandlers ? server : refusingUpgrades(server)),
      (listener, response) => upgrade(server, request, listener, response) ? response : undefined,
    );
  return (request, env) =>
    request.headers.has("upgrade") ? respond(request, env as BunServer) : handler(request, env);
}

/** A socket without handlers would open, and then ignore every message. */
function refusingUpgrades(server: BunServer): BunServer {
  const refuse = (): never => {
    throw new TypeError(
      "Cannot upgrade as listen() has no handlers for your WebSockets: pass them as its option 'websocket', such as websocket of @hono/bun",
    );
  };
  return new Proxy(server, {
    get(target, name) {
      const value = name === "upgrade" ? refuse : Reflect.get(target, name);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

function upgrade(
  server: BunServer,
  request: Request,
  listener: SocketListener,
  response: Response,
): boolean {
  const headers = handshakeHeaders(request, response);
  return server.upgrade(request, { data: { [LISTENER]: listener }, headers });
}

/** Upgrades a request. @throws {TypeError} When it is a copy, or the server has no handlers. */
export function acceptOnBun(
  server: BunServer,
  request: Request,
  listener: SocketListener,
): Response {
  const accepted = acceptDeferred(request, listener);
  if (accepted !== undefined) return accepted;
  const response = new Response(null);
  let cause: unknown;
  try {
    if (upgrade(server, request, listener, response)) return response;
  } catch (error) {
    cause = error;
  }
  request.signal.throwIfAborted();
  throw new TypeError(
    "Cannot accept a WebSocket as Bun upgrades only the original Request: pass that, not a copy, " +
      "and give Bun.serve the option websocket: websocket()",
    { cause },
  );
}

/**
 * WebSockets of objects on Bun: `Bun.serve({ fetch: app.fetch, websocket: websocket() })`.
 *
 * @example Usage
 * ```ts
 * import { websocket } from "@ck/cluster/objects";
 * import { assertEquals } from "@std/assert";
 *
 * const handlers = websocket({
 *   idleTimeout: 60,
 *   message: (socket: WebSocket, text: string) => socket.send(text), // for the sockets that you upgrade
 * });
 *
 * assertEquals(handlers.idleTimeout, 60);
 * ```
 *
 * @param yours Settings for all sockets, and the handlers of your own.
 */
export function websocket<H extends object>(yours?: H): H & { message(...of: unknown[]): void } {
  const shared =
    (
      name: string,
      ours?: (listener: SocketListener, ...of: Parameters<Handler>) => void,
    ): Handler =>
    (socket, ...rest) => {
      const listener = socket.data?.[LISTENER];
      if (listener !== undefined) return ours?.(listener, socket, ...rest);
      return (yours as Record<string, Handler> | undefined)?.[name]?.(socket, ...rest);
    };
  return {
    // Beyond it Bun drops messages; a gateway closes a slow client before.
    backpressureLimit: 128 * 1024 * 1024,
    ...yours as H,
    open: shared("open", (listener, socket) => {
      const bufferedBytes = () => socket.getBufferedAmount();
      socket.data!.heartbeat = new Heartbeat({
        ping: () => socket.ping(),
        terminate: () => socket.terminate(),
        bufferedBytes,
      });
      listener.opened({
        send: (data) =>
          socket.send(data) === 0 && bufferedBytes() > 0 && data.length > 0 &&
          socket.close(1013, "reads too slowly"),
        close: (code, reason) => socket.close(code, reason),
        bufferedBytes,
      });
    }),
    message: shared("message", (listener, socket, data) => {
      socket.data!.heartbeat?.recordActivity();
      listener.message(typeof data === "string" ? data : new Uint8Array(data as Uint8Array));
    }) as () => void,
    close: shared("close", (listener, socket, code, reason) => {
      socket.data!.heartbeat?.stop();
      listener.closed(code as number, reason as string);
    }),
    drain: shared("drain"),
    ping: shared("ping"),
    pong: shared("pong", (_, socket) => socket.data!.heartbeat?.recordActivity()),
  };
}
