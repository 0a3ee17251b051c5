import type { Environment } from "../../coordination/strategy.ts";
import { detached } from "../../kit/context.ts";
import { RemoteLink } from "../../objects/wire/link.ts";
import { Outbox } from "../../transport/rpc/outbox.ts";
import type { Conn } from "../../transport/transport.ts";

/** The objects link of protocol 1: a stream of its own. */
export class StreamLink extends RemoteLink {
  readonly #conn: Promise<Conn>;
  readonly #outbox: Outbox;

  constructor(environment: Environment, conn: Promise<Conn>) {
    super(environment);
    this.#conn = conn;
    this.#outbox = new Outbox(conn, (error) => this.end(error));
    detached(() => conn.then((conn) => this.#read(conn)).catch((error) => this.end(error)));
  }

  protected get isBacklogged(): boolean {
    return this.#outbox.isBacklogged;
  }

  protected write(bytes: Uint8Array): void {
    this.#outbox.push(bytes);
  }

  protected release(): void {
    this.#conn.then((conn) => conn.abort(), () => {});
  }

  async #read(conn: Conn): Promise<void> {
    for (let chunk = await conn.read(); chunk !== undefined; chunk = await conn.read()) {
      this.receive(chunk);
    }
    this.end();
  }
}
