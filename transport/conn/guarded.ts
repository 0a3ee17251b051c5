/**
 * Guards the methods of a user's transport that nobody awaits. One that is `async` still works,
 * and its rejection does not end the process.
 *
 * @module
 */
import { callGuarded } from "../../kit/guard.ts";
import type { Conn, Transport } from "../transport.ts";

/** Gets the failure of a method, such as `serve`. */
export type MethodFailed = (method: string, error: unknown) => void;

/** Returns a transport that reports the failures of `serve` and of its connections. The caller of `send` gets its result. */
export function guardedTransport(transport: Transport, failed: MethodFailed): Transport {
  return {
    get stats() {
      return transport.stats;
    },
    serve(handlers) {
      const served = transport.serve({
        packet: (bytes, from) => handlers.packet(bytes, from),
        connection: (conn) => handlers.connection(new GuardedConn(conn, failed)),
      });
      callGuarded(() => served, (error) => failed("serve", error));
    },
    send: (to, packet, options) => transport.send(to, packet, options),
    dial: async (to, options) => new GuardedConn(await transport.dial(to, options), failed),
    close: () => transport.close(),
    [Symbol.asyncDispose]: () => transport.close(),
  };
}

class GuardedConn implements Conn {
  readonly #conn: Conn;
  readonly #failed: MethodFailed;

  constructor(conn: Conn, failed: MethodFailed) {
    this.#conn = conn;
    this.#failed = failed;
  }

  get remoteAddr(): string {
    return this.#conn.remoteAddr;
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#conn.read();
  }

  write(bytes: Uint8Array): Promise<void> {
    return this.#conn.write(bytes);
  }

  /** Without its deadline a read could wait forever, so a failure resets the connection. */
  setReadDeadline(afterMs: number | undefined): void {
    const set = this.#conn.setReadDeadline(afterMs);
    callGuarded(() => set, (error) => {
      this.#failed("setReadDeadline", error);
      this.abort(error);
    });
  }

  close(): Promise<void> {
    return this.#conn.close();
  }

  abort(reason?: unknown): void {
    callGuarded(() => this.#conn.abort(reason), (error) => this.#failed("abort", error));
  }

  [Symbol.asyncDispose](): PromiseLike<void> {
    return this.#conn[Symbol.asyncDispose]();
  }
}
