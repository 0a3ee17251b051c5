import { acceptDeferred, respondDeferring } from "./deferred.ts";
import type { SocketListener } from "./env.ts";
import { handshakeHeaders, PROTOCOL_HEADER, protocolsOf } from "./handshake.ts";
import { PING_INTERVAL_MS } from "./heartbeat.ts";

/** The part of the global `Deno` that upgrades requests. */
export interface DenoSockets {
  upgradeWebSocket(
    request: Request,
    options: { readonly protocol: string | undefined; readonly idleTimeout: number },
  ): { readonly socket: WebSocket; readonly response: Response };
}

/** Upgrades a request, at once or when `listen()`'s handler has responded. */
export function acceptOnDeno(
  runtime: DenoSockets,
  request: Request,
  listener: SocketListener,
): Response {
  return acceptDeferred(request, listener) ?? upgrade(runtime, request, listener);
}

/** Runs the handler of a request that may be a handshake, and defers its upgrade. */
export function respondToUpgrade(
  runtime: DenoSockets,
  request: Request,
  handle: () => Response | Promise<Response>,
): Promise<Response> {
  return respondDeferring(request, handle, (listener, given) => {
    try {
      const added = handshakeHeaders(request, given);
      const response = upgrade(runtime, request, listener);
      response.headers.delete(PROTOCOL_HEADER);
      for (const [name, value] of added) response.headers.append(name, value);
      return response;
    } catch {
      return undefined; // The request has ended, or a shutdown has responded to it.
    }
  });
}

function upgrade(runtime: DenoSockets, request: Request, listener: SocketListener): Response {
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
