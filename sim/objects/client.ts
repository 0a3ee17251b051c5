import { ACCEPT, type Accept, type SocketListener } from "../../transport/websocket/env.ts";
import type { Remote } from "../../cluster/services/objects/types.ts";

/** The headers of a request for a WebSocket. */
export const HANDSHAKE: Readonly<Record<string, string>> = {
  upgrade: "websocket",
  connection: "upgrade",
  "sec-websocket-version": "13",
  "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==",
};

/** A WebSocket client in virtual time, which replaces a server's socket. */
export class Client {
  readonly received: (string | Uint8Array)[] = [];
  closedWith: readonly [code: number, reason: string] | undefined;
  response!: Response;
  onMessage: (data: string | Uint8Array) => void = (data) => this.received.push(data);
  unreadBytes: number = 0;
  #listener: SocketListener | undefined;

  get isOpen(): boolean {
    return this.#listener !== undefined && this.closedWith === undefined;
  }

  async connect(object: Remote<object>, path = ""): Promise<this> {
    const accept: Accept = (listener) => {
      this.#listener = listener;
      listener.opened({
        send: (data) => this.onMessage(data),
        close: (code, reason) => listener.closed(...this.closedWith ??= [code, reason]),
        bufferedBytes: () => this.unreadBytes,
      });
      return new Response(null);
    };
    const request = new Request(`http://localhost/${path}`, { headers: HANDSHAKE });
    this.response = await object.fetch(request, { [ACCEPT]: accept });
    return this;
  }

  send(data: string | Uint8Array): void {
    this.#listener!.message(data);
  }

  close(code: number, reason = ""): void {
    this.closedWith = [code, reason];
    this.#listener!.closed(code, reason);
  }
}
