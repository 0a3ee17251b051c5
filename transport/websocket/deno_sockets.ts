import { GOING_AWAY } from "./handshake.ts";

/** The description of the symbol under which an upgrade's response holds its socket. */
const SOCKET_KEY = "[[associated_ws]]";

/**
 * The open WebSockets of one `Deno.serve`. An abort of the server leaves them open in Deno 2.6, and
 * in later versions sends the code 1005, which RFC 6455 (7.4.1) forbids on the wire.
 */
export class DenoSockets {
  readonly #open = new Set<WebSocket>();

  /** Notes a response's socket, if it has one. */
  readonly track = (response: Response): Response => {
    if (response.status !== 101) return response;
    const key = Object.getOwnPropertySymbols(response).find((one) =>
      one.description === SOCKET_KEY
    );
    const socket: WebSocket | undefined = key && Reflect.get(response, key);
    socket?.addEventListener("open", () => this.#open.add(socket));
    socket?.addEventListener("close", () => this.#open.delete(socket));
    return response;
  };

  get size(): number {
    return this.#open.size;
  }

  close(): void {
    for (const socket of this.#open) socket.close(GOING_AWAY);
  }
}
