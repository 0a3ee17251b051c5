/**
 * A TCP relay to a test's etcd or PostgreSQL on 127.0.0.1, which can drop traffic as a firewall does.
 *
 * @module
 */
import type { Buffer } from "node:buffer";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** Closes all connections on disposal. */
export class Relay {
  /** The service's URL, through the relay. */
  url: string = "";
  /** The number of connections so far. */
  accepted: number = 0;
  /** The bytes forwarded so far, to the service and from it. */
  readonly bytes: { up: number; down: number } = { up: 0, down: 0 };
  /** The number of chunks forwarded so far. Each took at least one packet. */
  chunks: number = 0;
  /** Whether new connections are silent, permanently. */
  isPartitioned: boolean = false;
  /** How many bytes of a client's chunk to forward. After a truncated one, the connection is silent. */
  passes: (chunk: Buffer) => number = ({ length }) => length;
  readonly #sockets = new Set<Socket>();
  readonly #silent = new WeakSet<Socket>();
  readonly #server = createServer({ noDelay: true, allowHalfOpen: true });

  static async to(url: string): Promise<Relay> {
    const [relay, { port }] = [new Relay(), new URL(url)];
    const server = relay.#server.on("connection", (near) => relay.#forward(near, Number(port)));
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    relay.url = url.replace(`:${port}`, `:${(server.address() as AddressInfo).port}`);
    return relay;
  }

  /** Silences all open connections. Neither end learns of it. */
  forget(): void {
    for (const socket of this.#sockets) this.#silent.add(socket);
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(near: Socket, port: number): void {
    this.accepted++;
    if (this.isPartitioned) return void this.#sockets.add(near.on("error", () => {}).resume());
    const far = connect({ host: "127.0.0.1", port, noDelay: true });
    for (const [from, to] of [[near, far], [far, near]] as const) {
      const end = (): unknown => this.#silent.has(near) || to.end();
      this.#sockets.add(from.on("close", () => this.#sockets.delete(from)));
      from.on("error", end).on("end", end).on("data", (chunk: Buffer) => {
        if (this.#silent.has(near)) return;
        const length = from === near ? this.passes(chunk) : chunk.length;
        this.bytes[from === near ? "up" : "down"] += length;
        this.chunks++;
        to.write(chunk.subarray(0, length));
        if (length < chunk.length) this.#silent.add(near);
      });
    }
  }
}
