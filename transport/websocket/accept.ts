import { acceptOnBun } from "./bun.ts";
import { ACCEPT, type Accept, bunServerOf, type Env, type SocketListener } from "./env.ts";

interface DenoSockets {
  upgradeWebSocket(
    request: Request,
    options: { readonly protocol?: string },
  ): { readonly socket: WebSocket; readonly response: Response };
}

/**
 * How the server that a request came to upgrades it. `undefined`: the client's handshake is none.
 *
 * @throws {TypeError} When `env` is not that of a server that can.
 */
export function acceptorOf(request: Request, env: unknown): Accept | undefined {
  const { method, headers } = request;
  const isHandshake = method === "GET" && headers.get("sec-websocket-version") === "13" &&
    /\bupgrade\b/i.test(headers.get("connection") ?? "") &&
    /^[+/0-9A-Za-z]{22}==$/.test(headers.get("sec-websocket-key") ?? "");
  if (!isHandshake) return undefined;
  const { [ACCEPT]: own, incoming } = (env ?? {}) as Env;
  if (own !== undefined) return own;
  const server = bunServerOf(env);
  if (server !== undefined) return (listener) => acceptOnBun(server, request, listener);
  const { Deno } = globalThis as { Deno?: DenoSockets };
  if (Deno && !incoming) return (listener) => acceptOnDeno(Deno, request, listener);
  throw new TypeError(
    "Cannot accept a WebSocket as 'env' must be what the server gave beside the request: call " +
      'fetch(c.req.raw, c.env), and on node:http also server.on("upgrade", upgrade(app.fetch))',
  );
}

function acceptOnDeno(runtime: DenoSockets, request: Request, listener: SocketListener): Response {
  // The first that is offered, as the other servers choose: a browser that offers some gives up without one.
  const protocol = request.headers.get("sec-websocket-protocol")?.split(",")[0]?.trim();
  const { socket, response } = runtime.upgradeWebSocket(request, protocol ? { protocol } : {});
  socket.binaryType = "arraybuffer";
  socket.onopen = () =>
    listener.opened({
      send: (data) => socket.readyState === socket.OPEN && socket.send(data as string),
      close: (code, reason) => socket.close(code, reason),
      bufferedBytes: () => socket.bufferedAmount,
    });
  socket.onmessage = ({ data }) =>
    listener.message(typeof data === "string" ? data : new Uint8Array(data));
  socket.onclose = ({ code, reason }) => listener.closed(code || 1006, reason);
  socket.onerror = () => listener.closed(1006, "");
  return response;
}
