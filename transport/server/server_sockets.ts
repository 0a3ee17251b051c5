import type { Server, Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { reportHandshake } from "./guard.ts";
import type { ListenOptions, MemberPort, ServerTlsOptions } from "./listen_types.ts";
import { refusalOf } from "../tls/certificate_fault.ts";
import type { TlsCredentials } from "../http2/options.ts";

/**
 * After how long a silence the system asks whether a client is still there. Nothing else would tell of one whose machine or network is gone.
 * Less than the four minutes after which the first firewalls forget a silent connection, and drop its end.
 */
const KEEP_ALIVE_MS = 180_000;

/** Keeps a client's socket among those that its server has to end, for as long as there is a client. */
export function hold(socket: Socket, sockets: Set<Socket>): void {
  socket.setKeepAlive(true, KEEP_ALIVE_MS);
  sockets.add(socket);
  socket.on("close", () => sockets.delete(socket));
}

/** Starts to listen. @throws {Error} The system's refusal. */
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

/** What of them is there, for `node:tls`. */
export function credentialsOf({ ca, cert, key }: TlsCredentials): Partial<TlsCredentials> {
  return {
    ...(ca !== undefined && { ca }),
    ...(cert !== undefined && { cert }),
    ...(key !== undefined && { key }),
  };
}

/**
 * How to ask clients for certificates. A server that is left to refuse them itself has nothing to say but that the socket was closed; so each
 * must be asked about with {@link isAdmitted}, before it gets a word in.
 */
export function clientsAsked(tls: ServerTlsOptions): Record<string, boolean> {
  return tls.requestClientCert ? { requestCert: true, rejectUnauthorized: false } : {};
}

/** Whether a client may go on. One that may not is hung up on, and told of. */
export function isAdmitted(socket: TLSSocket, tls: ServerTlsOptions): boolean {
  if (!tls.requestClientCert) return true;
  const refusal = refusalOf(socket);
  if (refusal === undefined) return true;
  socket.on("error", () => {});
  socket.destroy();
  reportHandshake(tls, refusal);
  return false;
}
