import { acceptOnBun } from "./bun.ts";
import { ACCEPT, type Accept, bunServerOf, type Env, type SocketListener } from "./env.ts";
import { isHandshake, PROTOCOL_HEADER, protocolsOf } from "./handshake.ts";
import { PING_INTERVAL_MS } from "./heartbeat.ts";

interface DenoSockets {
  upgradeWebSocket(
    request: Request,
    options: { readonly protocol: string | undefined; readonly idleTimeout: number },
  ): { readonly socket: WebSocket; readonly response: Response };
}

/**
 * The upgrade method of the request's server, or `undefined` if the handshake is invalid.
 *
 * @throws {TypeError} When `env` does not come from a server that supports upgrades.
 */
export function acceptorOf(request: Request, env: unknown): Accept | undefined {
  if (!isHandshake(request)) return undefined;
  const { [ACCEPT]: own, incoming } = (env ?? {}) as Env;
  if (own !== undefined) return own;
  const server = bunServerOf(env);
  if (server !== undefined) return (listener) => acceptOnBun(server, request, listener);
  const { Deno } = globalThis as { Deno?: DenoSockets };
  if (Deno && !incoming) return (listener) => acceptOnDeno(Deno, request, listener);
  throw new TypeError(
    "Cannot accept a WebSocket as 'env' must be the server's second handler argument: call " +
      'fetch(c.req.raw, c.env), and on node:http also server.on("upgrade", upgrade(app.fetch))',
  );
}

function acceptOnDeno(runtime: DenoSockets, request: Request, listener: SocketListener): Response {
  const [chosen] = protocolsOf(request);
  // Deno splits the offer only at a comma with a space, and accepts nothing but one of those parts.
  const protocol = request.headers.get(PROTOCOL_HEADER)?.split(", ")[0];
  // In seconds. Deno pings after half of it.
  const idleTimeout = 2 * PING_INTERVAL_MS / 1000;
  const { socket, response } = runtime.upgradeWebSocket(request, { protocol, idleTimeout });
  if (chosen !== protocol) response.headers.set(PROTOCOL_HEADER, chosen!);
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
