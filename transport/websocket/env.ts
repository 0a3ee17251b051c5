/**
 * The request environments of the three runtimes, and their WebSockets behind one interface.
 *
 * @module
 */

/** The server's end of a WebSocket. Its methods do not throw after the client disconnects. */
export interface ClientSocket {
  send(data: string | Uint8Array): void;
  close(code: number, reason: string): void;
  /** Bytes sent but not yet accepted by the kernel. */
  bufferedBytes(): number;
}

/** Receives a client's WebSocket events. */
export interface SocketListener {
  opened(client: ClientSocket): void;
  /** The listener takes ownership of binary data. */
  message(data: string | Uint8Array): void;
  /** May be called more than once, and without `opened`. */
  closed(code: number, reason: string): void;
}

/** Upgrades one request, and returns the response for the route to send. */
export type Accept = (listener: SocketListener) => Response;

/** The key of a custom {@link Accept} in an `env`. */
export const ACCEPT: unique symbol = Symbol.for("@ck/cluster/accept");

/** The required subset of `Bun.serve`. */
export interface BunServer {
  upgrade(
    request: Request,
    options: { readonly data: unknown; readonly headers: Headers },
  ): boolean;
  requestIP(request: Request): { readonly address: string } | null;
}

/** The second argument of a `fetch` handler, of any server. */
export interface Env extends Partial<BunServer> {
  readonly [ACCEPT]?: Accept;
  readonly server?: Partial<BunServer>;
  readonly remoteAddr?: { readonly hostname?: string };
  readonly incoming?: { readonly socket?: { readonly remoteAddress?: string | undefined } };
}

/** Bun's server, given as it is or as `{ server }`. */
export function bunServerOf(env: unknown): BunServer | undefined {
  const server = (env as Env | undefined)?.server ?? env as Env | undefined;
  return typeof server?.requestIP === "function" ? server as BunServer : undefined;
}

/** Returns the client's IP address, or an empty string if `env` does not provide it. */
export function remoteAddressOf(request: Request, env: unknown): string {
  const { remoteAddr, incoming } = (env ?? {}) as Env;
  const address = remoteAddr?.hostname ?? incoming?.socket?.remoteAddress ??
    bunServerOf(env)?.requestIP(request)?.address ?? "";
  return address.replace(/^::ffff:(?=\d+\.)/, "");
}
