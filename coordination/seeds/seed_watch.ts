import type { Conn, Transport } from "../../transport/transport.ts";

/**
 * Holds a silent stream to seeds that are members. A seed that is started again, empty, founds a cluster after a second unless somebody
 * calls it. Its old session lasts longer than that; the stream ends with its process, and costs nothing until then.
 */
export class SeedWatch {
  readonly #transport: Transport;
  readonly #ended: () => void;
  readonly #streams = new Map<string, Promise<Conn>>();

  /** @param transport Closed by who made it. */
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

  /** Nobody answers there: a machine that vanished ends no stream. */
  delete(addr: string): void {
    this.#streams.get(addr)?.then((conn) => conn.abort(), () => {});
  }
}

async function untilEnd(conn: Conn): Promise<void> {
  await conn.read().catch(() => {});
  conn.abort();
}
