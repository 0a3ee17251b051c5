/**
 * WebSockets on `Bun.serve`, which has one set of handlers for all sockets of a server.
 *
 * @module
 */
import type { BunServer, SocketListener } from "./env.ts";

/** Marks the sockets that are not the application's. Shared, as hot reload loads this module again under open sockets. */
const LISTENER = Symbol.for("@ck/cluster socket");

interface BunSocket {
  readonly data?: { readonly [LISTENER]?: SocketListener };
  send(data: string | Uint8Array): number;
  close(code: number, reason: string): void;
  getBufferedAmount(): number;
}

type Handler = (socket: BunSocket, ...rest: unknown[]) => unknown;

/** Upgrades a request. @throws {TypeError} When it is a copy, or the server has no handlers. */
export function acceptOnBun(
  server: BunServer,
  request: Request,
  listener: SocketListener,
): Response {
  let cause: unknown;
  try {
    if (server.upgrade(request, { data: { [LISTENER]: listener } })) return new Response(null);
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
  const shared = (
    name: string,
    ours?: (listener: SocketListener, ...of: Parameters<Handler>) => void,
  ): Handler =>
  (socket, ...rest) => {
    const listener = socket.data?.[LISTENER];
    if (listener !== undefined) return ours?.(listener, socket, ...rest);
    return (yours as Record<string, Handler> | undefined)?.[name]?.(socket, ...rest);
  };
  return {
    // Beyond it Bun drops messages; a gate closes a slow client before.
    backpressureLimit: 128 * 1024 * 1024,
    ...yours as H,
    open: shared("open", (listener, socket) =>
      listener.opened({
        send: (data) =>
          socket.send(data) === 0 && socket.getBufferedAmount() > 0 && data.length > 0 &&
          socket.close(1013, "reads too slowly"),
        close: (code, reason) => socket.close(code, reason),
        bufferedBytes: () => socket.getBufferedAmount(),
      })),
    message: shared(
      "message",
      (listener, _, data) =>
        listener.message(typeof data === "string" ? data : new Uint8Array(data as Uint8Array)),
    ) as () => void,
    close: shared(
      "close",
      (listener, _, code, reason) => listener.closed(code as number, reason as string),
    ),
    drain: shared("drain"),
    ping: shared("ping"),
    pong: shared("pong"),
  };
}
