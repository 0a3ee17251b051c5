/**
 * WebSockets on `node:http`, using the `ws` package, which is loaded on first use.
 *
 * @module
 */
import type { Buffer } from "node:buffer";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { misuse } from "../../kit/pure/options.ts";
import { logFailure } from "../server/guard.ts";
import { relayedHeaders } from "../server/headers.ts";
import { ACCEPT, type SocketListener } from "./env.ts";
import { handshakeHeaders, PROTOCOL_HEADER } from "./handshake.ts";
import { Heartbeat } from "./heartbeat.ts";
import { loadModule } from "../../kit/load_module.ts";

/** The required subset of `ws`. */
interface WsServer {
  on(event: "headers", listener: (lines: string[], request: IncomingMessage) => void): this;
  handleUpgrade(
    request: IncomingMessage,
    socket: Socket,
    head: unknown,
    opened: (socket: WsSocket) => void,
  ): void;
}

/** A socket of `ws`. */
export interface WsSocket {
  readonly bufferedAmount: number;
  send(data: string | Uint8Array): void;
  close(code: number, reason: string): void;
  ping(): void;
  terminate(): void;
  on(event: "pong", listener: () => void): void;
  on(event: "message", listener: (data: Buffer, isBinary: boolean) => void): void;
  on(event: "close" | "error", listener: (code: number, reason: Buffer) => void): void;
}

/** Another library's part in one upgrade request. */
export interface ForeignUpgrade {
  /** Additions to the handler's `env`. */
  readonly env: object;
  /** Call it once the handler has responded. @returns The receiver of the socket, if the library has accepted it. */
  accepted(): Promise<((client: WsSocket) => void) | undefined>;
}

/** Each accepted request's additions to its 101 response. */
const addedHeaders = new WeakMap<IncomingMessage, Headers>();

/**
 * WebSockets of objects on `node:http`, Express and Fastify. Needs the package `ws`.
 *
 * @example Usage
 * ```ts
 * import { upgrade } from "@ck/cluster/objects";
 * import { Hono } from "hono";
 * import { createServer } from "node:http";
 *
 * const app = new Hono(); // with a route that calls rooms.get(id).fetch(c.req.raw, c.env)
 * createServer().on("upgrade", upgrade(app.fetch));
 * ```
 *
 * @param fetch Handles each upgrade request, and must pass `env` on. Unless an object accepts the
 * socket, the response is sent to the client unchanged.
 * @throws {TypeError} When `fetch` is not a function.
 */
export function upgrade(
  fetch: (request: Request, env: object) => Response | Promise<Response>,
): (request: unknown, socket: unknown, head: unknown) => void {
  if (typeof fetch !== "function") {
    throw new TypeError(misuse("upgrade", "'fetch' must be a function, such as app.fetch", fetch));
  }
  return upgradeListener(fetch);
}

/**
 * {@link upgrade} for a server on which another library may accept sockets too.
 *
 * @param observe Called for each upgrade request, and again with its WebSocket.
 */
export function upgradeListener(
  fetch: (request: Request, env: object) => Response | Promise<Response>,
  beginForeign?: (incoming: IncomingMessage, socket: Socket) => ForeignUpgrade,
  observe: (socket: Socket, client?: WsSocket) => void = () => {},
): (request: unknown, socket: unknown, head: unknown) => void {
  const handle = async (incoming: IncomingMessage, socket: Socket, head: unknown) => {
    socket.on("error", () => {});
    observe(socket);
    const request = requestOf(incoming);
    if (request === undefined) return await respond(socket, new Response(null, { status: 400 }));
    let listener: SocketListener | undefined;
    const accept = (accepted: SocketListener) => {
      listener = accepted;
      return new Response(null);
    };
    let response: Response;
    try {
      const foreign = beginForeign?.(incoming, socket);
      // The library marks its own object.
      response = await fetch(
        request,
        Object.assign(foreign?.env ?? {}, { incoming, [ACCEPT]: accept }),
      );
      const opened = listener === undefined && response.ok ? await foreign?.accepted() : undefined;
      if (opened !== undefined) {
        addedHeaders.set(incoming, handshakeHeaders(request, response));
        return (await loadModule("ws", loadServer)).handleUpgrade(
          incoming,
          socket,
          head,
          (client) => {
            observe(socket, client);
            opened(client);
          },
        );
      }
      if (listener !== undefined && response.ok) {
        addedHeaders.set(incoming, handshakeHeaders(request, response));
        return connect(await loadModule("ws", loadServer), {
          incoming,
          socket,
          head,
          listener,
          observe,
        });
      }
    } catch (error) {
      logFailure("a request for a WebSocket failed", error);
      response = new Response(null, { status: 500 });
    }
    listener?.closed(1006, "");
    await respond(socket, response);
  };
  return (request, socket, head) => {
    handle(request as IncomingMessage, socket as Socket, head).catch(() =>
      (socket as Socket).destroy()
    );
  };
}

async function loadServer(): Promise<WsServer> {
  let WebSocketServer;
  try { // bundlers take an import in a `try` block as optional
    ({ WebSocketServer } = await import("ws"));
  } catch (cause) {
    throw new Error("Cannot accept a WebSocket as a package is missing: npm install ws", { cause });
  }
  const server = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: 16 * 1024 * 1024,
    handleProtocols: (_: unknown, incoming: IncomingMessage) =>
      addedHeaders.get(incoming)!.get(PROTOCOL_HEADER)!,
  }) as unknown as WsServer;
  return server.on("headers", (lines, incoming) => {
    for (const [name, value] of addedHeaders.get(incoming)!) {
      if (name !== PROTOCOL_HEADER) lines.push(`${name}: ${value}`);
    }
  });
}

interface Handshake {
  readonly incoming: IncomingMessage;
  readonly socket: Socket;
  readonly head: unknown;
  readonly listener: SocketListener;
  readonly observe: (socket: Socket, client: WsSocket) => void;
}

function connect(server: WsServer, { incoming, socket, head, listener, observe }: Handshake): void {
  const failed = () => listener.closed(1006, "");
  if (socket.destroyed) return failed();
  socket.once("close", failed);
  server.handleUpgrade(incoming, socket, head, (client) => {
    socket.off("close", failed);
    observe(socket, client);
    const bufferedBytes = () => client.bufferedAmount;
    const heartbeat = new Heartbeat({
      ping: () => client.ping(),
      terminate: () => client.terminate(),
      bufferedBytes,
    });
    const recordActivity = () => heartbeat.recordActivity();
    // Part of a long message counts, too. Bun's `ws` reads below the socket and reports only whole frames.
    if ("Bun" in globalThis) {
      client.on("pong", recordActivity);
      client.on("message", recordActivity);
    } else socket.on("data", recordActivity);
    client.on("close", () => heartbeat.stop());
    client.on("error", () => {}); // `close` follows
    client.on("close", (code, reason) => listener.closed(code, String(reason)));
    client.on(
      "message",
      (data, isBinary) => listener.message(isBinary ? new Uint8Array(data) : String(data)),
    );
    const uncork = () => socket.uncork();
    listener.opened({
      send(data) {
        // Writes to a client in one turn share one system call.
        if (socket.writableCorked === 0) {
          socket.cork();
          globalThis.process.nextTick(uncork);
        }
        client.send(data);
      },
      close: (code, reason) => client.close(code, reason),
      bufferedBytes,
    });
  });
}

/**
 * Returns `undefined` if the request may have an unread body, or its host would change the path.
 */
function requestOf(
  { method, url = "", headers, rawHeaders, socket }: IncomingMessage,
): Request | undefined {
  const { host = "localhost" } = headers;
  if (method !== "GET" || !url.startsWith("/") || !/^[^/\\?#@]+$/.test(host)) return undefined;
  try {
    const request = new Request(
      `${"encrypted" in socket && socket.encrypted ? "https" : "http"}://${host}${url}`,
    );
    for (let at = 0; at < rawHeaders.length; at += 2) {
      request.headers.append(rawHeaders[at]!, rawHeaders[at + 1]!);
    }
    return request;
  } catch {
    return undefined;
  }
}

/** Responds without upgrading. Closing the connection ends the body. */
async function respond(socket: Socket, response: Response): Promise<void> {
  const { pipeline } = await loadModule(
    "node:stream/promises",
    () => import("node:stream/promises"),
  );
  const lines = [...relayedHeaders(response)].map(([name, value]) => `${name}: ${value}\r\n`);
  const { status, statusText, body } = response;
  socket.write(
    `HTTP/1.1 ${status} ${statusText}\r\n${lines.join("")}connection: close\r\n\r\n`,
    "latin1",
  );
  await pipeline((body ?? []) as AsyncIterable<Uint8Array>, socket);
  socket.destroy();
}
