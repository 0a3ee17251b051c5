import type { Server, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { reportHandshake } from "./guard.ts";
import type { ListenOptions, MemberPort, ServerTlsOptions } from "./listen_types.ts";
import { refusalOf } from "../tls/certificate_fault.ts";
import type { TlsCredentials } from "../http2/options.ts";

/**
 * Idle time before TCP keep-alive probes, which detect clients whose host or network failed. Below
 * the four minutes after which some firewalls drop idle connections.
 */
const KEEP_ALIVE_MS = 180_000;

/** Tracks an open client socket so that the server can close it. */
export function hold(socket: Socket, sockets: Set<Socket>): void {
  socket.setKeepAlive(true, KEEP_ALIVE_MS);
  sockets.add(socket);
  socket.on("close", () => sockets.delete(socket));
}

/** Starts listening. @throws {Error} When the address cannot be bound. */
export async function bind(
  server: Server,
  { hostname: host = "127.0.0.1", port = 0 }: ListenOptions,
  member: MemberPort | undefined,
): Promise<void> {
  if (member !== undefined) {
    server.on("connection", (socket) => socket.on("close", member.keepAlive.add(socket)));
  }
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen({ host, port, exclusive: member !== undefined }, resolve);
  });
  member?.keepAlive.add(server);
}

/** Returns the defined credentials, for `node:tls`. */
export function credentialsOf({ ca, cert, key }: TlsCredentials): Partial<TlsCredentials> {
  return {
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && { cert }),
    ...(key !== undefined && { key }),
  };
}

/**
 * Options for requesting client certificates. The runtime's own rejection gives no reason, so it is
 * disabled: check every client with {@link isAdmitted} before reading from it.
 */
export function clientCertOptions(tls: ServerTlsOptions): Record<string, boolean> {
  return tls.requestClientCert ? { requestCert: true, rejectUnauthorized: false } : {};
}

/** Whether a client is authorized. Otherwise closes the socket and reports the failure. */
export function isAdmitted(
  socket: TLSSocket,
  tls: ServerTlsOptions,
  { ca }: TlsCredentials,
): boolean {
  if (!tls.requestClientCert) return true;
  const refusal = refusalOf(socket, ca);
  if (refusal === undefined) return true;
  socket.on("error", () => {});
  socket.destroy();
  reportHandshake(tls, refusal);
  return false;
}
