import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const MAX_CONNECTIONS = 3_000;
const TIMEOUT_MS = 10_000;
/** A later response does not count as served. */
const DEADLINE_MS = 2_000;
const KEYS = 899;

/** The requests of one period. `served` still grows after the period has ended. */
export interface Tally {
  sent: number;
  served: number;
}

interface Backend {
  readonly port: number;
  readonly idle: Socket[];
  readonly open: Set<Socket>;
}

/** A load balancer under open-loop load. It reuses idle connections, and opens others up to a limit. */
export class Balancer implements Disposable {
  #backends: readonly Backend[];
  #sent = 0;

  constructor(ports: readonly number[]) {
    this.#backends = ports.map((port) => ({ port, idle: [], open: new Set() }));
  }

  remove(port: number): void {
    this.#backends = this.#backends.filter((backend) => backend.port !== port);
  }

  /** Sends requests at a fixed rate, whether or not earlier ones have completed. */
  async send(perSecond: number, durationMs: number): Promise<Tally> {
    const tally = { sent: 0, served: 0 };
    for (
      const fromMs = performance.now();
      performance.now() - fromMs < durationMs;
      await sleep(5)
    ) {
      for (; tally.sent < (performance.now() - fromMs) * perSecond / 1_000; tally.sent++) {
        this.#request(this.#backends[this.#sent++ % this.#backends.length]!, tally);
      }
    }
    return tally;
  }

  [Symbol.dispose](): void {
    for (const { open } of this.#backends) for (const socket of open) socket.destroy();
  }

  #request(backend: Backend, tally: Tally): void {
    const socket = socketTo(backend);
    if (socket === undefined) return;
    const timer = setTimeout(() => socket.destroy(), TIMEOUT_MS).unref();
    const sentMs = performance.now();
    socket.once("data", (data) => {
      clearTimeout(timer);
      backend.idle.push(socket);
      if (data.includes(" 200 ") && performance.now() - sentMs < DEADLINE_MS) tally.served++;
    });
    socket.write(`GET /${this.#sent % KEYS} HTTP/1.1\r\nHost: shop\r\n\r\n`);
  }
}

function socketTo({ port, idle, open }: Backend): Socket | undefined {
  for (let socket = idle.pop(); socket !== undefined; socket = idle.pop()) {
    if (!socket.destroyed) return socket;
  }
  if (open.size >= MAX_CONNECTIONS) return undefined;
  const socket = connect(port, "127.0.0.1").on("error", () => {})
    .on("close", () => open.delete(socket));
  open.add(socket);
  return socket;
}
