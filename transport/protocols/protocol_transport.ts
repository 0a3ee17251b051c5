/**
 * One protocol's view of a shared transport.
 *
 * @module
 */
import { OutboundConns } from "../conn/outbound_conns.ts";
import type {
  Conn,
  DialOptions,
  SendOptions,
  Transport,
  TransportHandlers,
  TransportStats,
} from "../transport.ts";
import { PrefixedConn } from "./prefixed_conn.ts";
import { named, negotiate } from "./negotiation.ts";
import { inheritRouteGuard } from "../secure/route_guard.ts";

/** A protocol's handlers and open connections. */
export class Service {
  /** Set only while the protocol is served. */
  handlers: TransportHandlers | undefined;
  /** Connections that the local end opened. */
  readonly dialled: OutboundConns = new OutboundConns();
  readonly #accepted = new Set<Conn>();
  readonly #onClosed: () => Promise<void>;
  #closed: Promise<void> | undefined;

  /** `onClosed` is called once, when its connections are reset. */
  constructor(onClosed: () => Promise<void>) {
    this.#onClosed = onClosed;
  }

  get closed(): boolean {
    return this.#closed !== undefined;
  }

  /** Passes an inbound connection to the handler. */
  async accept(conn: Conn, first: Uint8Array | undefined): Promise<void> {
    const accepted = new PrefixedConn(conn, first, () => this.#accepted.delete(accepted));
    this.#accepted.add(accepted);
    try {
      await this.handlers?.connection(accepted);
    } catch (error) {
      accepted.abort(error);
    }
  }

  /** Resets open connections and refuses new ones. */
  close(): Promise<void> {
    if (this.#closed !== undefined) return this.#closed;
    this.handlers = undefined;
    this.dialled.close();
    for (const conn of [...this.#accepted]) conn.abort(new Error("The transport is closed"));
    this.#closed = this.#onClosed();
    return this.#closed;
  }
}

/** Options of {@link ProtocolTransport}. */
export interface ProtocolTransportOptions {
  readonly service: Service;
  /** The name that prefixes streams and packets, if any. */
  readonly name: string | undefined;
  readonly sendsPackets: boolean;
  /** Called before the handlers are registered. */
  readonly onServed: () => void;
}

/**
 * One protocol's {@link Transport}. It must have no other public members, because `shareTransport`
 * overlays it on the underlying transport with a proxy.
 */
export class ProtocolTransport implements Transport {
  readonly #transport: Transport;
  readonly #options: ProtocolTransportOptions;

  constructor(transport: Transport, options: ProtocolTransportOptions) {
    this.#transport = transport;
    this.#options = options;
    Object.assign(this, inheritRouteGuard(transport));
  }

  /** The underlying transport's totals for all protocols. */
  get stats(): TransportStats {
    return this.#transport.stats;
  }

  serve(handlers: TransportHandlers): void {
    const { service, onServed } = this.#options;
    if (service.handlers !== undefined) {
      throw new Error("Cannot serve as this transport is already serving");
    }
    if (service.closed) throw new Error("Cannot serve as this transport is closed");
    onServed();
    service.handlers = handlers;
  }

  send(to: string, packet: Uint8Array, options?: SendOptions): void {
    const { service, name, sendsPackets } = this.#options;
    if (service.closed || !sendsPackets) return;
    if (name === undefined) return this.#transport.send(to, packet, options);
    const replaces = options?.replaces;
    const own = replaces === undefined ? {} : { replaces: `${name}:${replaces}` };
    this.#transport.send(to, named(name, packet), own);
  }

  dial(to: string, options: DialOptions = {}): Promise<Conn> {
    const { service, name } = this.#options;
    const { signal: callerSignal, ...rest } = options;
    const own = callerSignal === undefined ? {} : { signal: callerSignal };
    return service.dialled.dial(to, own, async ({ signal, release }) => {
      const conn = await this.#transport.dial(to, { ...rest, signal });
      try {
        const first = name === undefined ? undefined : await negotiate(conn, to, name);
        return new PrefixedConn(conn, first, release);
      } catch (error) {
        conn.abort(error);
        throw signal.aborted ? signal.reason : error;
      }
    });
  }

  close(): Promise<void> {
    return this.#options.service.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
