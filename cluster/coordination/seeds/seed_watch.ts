import type { Conn, Transport } from "../../../transport/transport.ts";

/**
 * Keeps an idle stream to each seed that is a member, and with persistence to each voter. A seed
 * that restarts empty bootstraps a cluster after one second unless it is probed. Its old session
 * outlasts that, whereas the stream ends with the process.
 */
export class SeedWatch {
  readonly #transport: Transport;
  readonly #ended: () => void;
  readonly #streams = new Map<string, Promise<Conn>>();

  /** @param transport The caller closes it. */
  constructor(transport: Transport, ended: () => void) {
    this.#transport = transport;
    this.#ended = ended;
    transport.serve({ packet: () => {}, connection: untilEnd });
  }

  /** Whether the process that was a member at an address still runs, as far as is known. */
  has(addr: string): boolean {
    return this.#streams.has(addr);
  }

  /** A member has just answered at an address. */
  add(addr: string): void {
    if (this.#streams.has(addr)) return;
    const stream = this.#transport.dial(addr);
    this.#streams.set(addr, stream);
    void stream.then(untilEnd, () => {}).then(() => {
      this.#streams.delete(addr);
      this.#ended();
    });
  }

  /** Drops the stream after a failed probe, since a vanished machine does not close it. */
  delete(addr: string): void {
    this.#streams.get(addr)?.then((conn) => conn.abort(), () => {});
  }
}

async function untilEnd(conn: Conn): Promise<void> {
  await conn.read().catch(() => {});
  conn.abort();
}
