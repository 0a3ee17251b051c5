// @ts-nocheck: test code
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

const TRICKLE_INTERVAL_MS = 50;

/** A TCP relay that can silence, hold or slow down its connections. */
export class Relay {
  addr = "";
  /** The number of sockets accepted. */
  sockets = 0;
  bytes = 0;
  /** Limits each socket's traffic to the server. */
  bytesPerSecond = Infinity;
  readonly #open = new Set<Socket>();
  readonly #silent = new WeakSet<Socket>();
  #held: PromiseWithResolvers<void> | undefined;
  readonly #server = createServer();

  async start(target: string): Promise<this> {
    this.#server.on("connection", (outside) => {
      this.sockets++;
      const inside = connect(Number(target.split(":")[1]), "127.0.0.1");
      this.#forward(outside, inside, () => this.bytesPerSecond);
      this.#forward(inside, outside, () => Infinity);
    });
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    this.addr = `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return this;
  }

  /** Open connections go silent, and new ones work. */
  forget(): void {
    for (const socket of this.#open) this.#silent.add(socket);
  }

  /** Accepts sockets and forwards nothing, like a blocked process. @returns A function that ends this. */
  block(): () => void {
    return (this.#held = Promise.withResolvers()).resolve;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#open) socket.destroy();
  }

  #forward(from: Socket, to: Socket, bytesPerSecond: () => number): void {
    let queue: Promise<unknown> = Promise.resolve();
    const enqueue = (act: () => unknown) =>
      queue = queue.then(() => this.#held?.promise).then(() => this.#silent.has(from) || act());
    this.#open.add(from.setNoDelay(true));
    from.on("error", () => {}).on("close", () => enqueue(() => to.end()));
    from.on("data", (chunk: Uint8Array) =>
      enqueue(async () => {
        this.bytes += chunk.length;
        const step = bytesPerSecond() * TRICKLE_INTERVAL_MS / 1_000;
        for (let at = 0; at < chunk.length && to.writable; at += step) {
          to.write(chunk.subarray(at, at + step));
          if (step < chunk.length) {
            await new Promise((resolve) => setTimeout(resolve, TRICKLE_INTERVAL_MS));
          }
        }
      }));
  }
}
