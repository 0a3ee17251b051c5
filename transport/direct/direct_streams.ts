/**
 * Streams over a socket of their own, on the members' port. They cost less than HTTP/2, and avoid
 * Nagle's algorithm, which Deno's `fetch` cannot turn off.
 *
 * @module
 */
import type { Socket } from "node:net";
import { hostPort } from "../../kit/pure/ip.ts";
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { connectorFor } from "../conn/connector.ts";
import { type DialScope, OutboundConns } from "../conn/outbound_conns.ts";
import { handOver } from "../conn/hand_over.ts";
import type { ClientTlsOptions } from "../http2/options.ts";
import type { Conn, Transport, TransportHandlers } from "../transport.ts";
import { PREFACE } from "./sniff.ts";
import { SocketConn } from "./socket_conn.ts";

const HANDSHAKE_TIMEOUT_MS = 3_000;
/**
 * Time for which only HTTP/2 is used after a handshake timeout, as happens behind an HTTP proxy.
 */
const FALLBACK_MS = 30_000;
const MAX_ACCEPTED = 4_096;

/** Adds direct streams to one transport. */
export class DirectStreams {
  readonly #tls: ClientTlsOptions | undefined;
  readonly #keepAlive: KeepAlive | undefined;
  readonly #dialled: OutboundConns;
  readonly #accepted = new Set<Socket>();
  readonly #fallbackUntilMs = new Map<string, number>();
  #handlers: TransportHandlers | undefined;

  constructor(tls: ClientTlsOptions | undefined, keepAlive?: KeepAlive) {
    this.#keepAlive = keepAlive;
    this.#dialled = new OutboundConns(keepAlive);
    this.#tls = tls;
  }

  /** Accepts a socket that the listener identified as a direct stream. */
  readonly accept = (socket: Socket): void => {
    const conn = new SocketConn(
      socket,
      hostPort(socket.remoteAddress ?? "unknown", socket.remotePort ?? 0),
    );
    if (this.#handlers === undefined || this.#accepted.size >= MAX_ACCEPTED) return conn.abort();
    this.#accepted.add(socket.on("close", () => this.#accepted.delete(socket)));
    readPreface(conn).then(() => conn.write(PREFACE)).then(
      () => handOver(conn, this.#handlers),
      () => conn.abort(),
    );
  };

  /** A transport that dials directly when `lowLatency` is set or `prefersDirect`, and otherwise, or if that fails, by `base`. */
  over(base: Transport, prefersDirect?: (to: string) => boolean): Transport {
    const close = () => {
      this.#handlers = undefined;
      this.#dialled.close();
      for (const socket of this.#accepted) socket.destroy();
      return base.close();
    };
    return {
      get stats() {
        return base.stats;
      },
      serve: (handlers) => base.serve(this.#handlers = handlers),
      send: (to, packet, options) => base.send(to, packet, options),
      dial: (to, options = {}) =>
        (options.lowLatency === true || prefersDirect?.(to)) && this.#mayDial(to)
          ? this.#dialled.dial(to, options, (scope) => this.#dial(to, scope)).catch(() =>
            base.dial(to, options)
          )
          // A members' port has no limits, and its streams share one HTTP/2 socket.
          : base.dial(to, { ...options, longLived: false }),
      close,
      [Symbol.asyncDispose]: close,
    };
  }

  #mayDial(to: string): boolean {
    for (const [addr, untilMs] of this.#fallbackUntilMs) {
      if (performance.now() > untilMs) this.#fallbackUntilMs.delete(addr);
    }
    // With TLS only Deno's listener sees the decrypted bytes before its HTTP server does.
    return !this.#fallbackUntilMs.has(to) && (this.#tls === undefined || "Deno" in globalThis);
  }

  async #dial(to: string, { signal, release }: DialScope): Promise<Conn> {
    const socket = (await connectorFor(this.#tls))(to, this.#tls?.certificates?.() ?? this.#tls);
    if (this.#keepAlive !== undefined) socket.on("close", this.#keepAlive.add(socket));
    const conn = new SocketConn(socket.on("close", release), to);
    signal.addEventListener("abort", () => conn.abort());
    if (signal.aborted) conn.abort();
    let isConnected = false;
    socket.once(this.#tls === undefined ? "connect" : "secureConnect", () => {
      isConnected = true;
      socket.setNoDelay(true).write(PREFACE);
    });
    try {
      await readPreface(conn);
      return conn;
    } catch (error) {
      if (isConnected && (error as Error).name === "TimeoutError") {
        this.#fallbackUntilMs.set(to, performance.now() + FALLBACK_MS);
      }
      conn.abort();
      throw error;
    }
  }
}

/** Neither end sends more before the client has read the echo. */
async function readPreface(conn: Conn): Promise<void> {
  conn.setReadDeadline(HANDSHAKE_TIMEOUT_MS);
  for (let at = 0; at < PREFACE.length;) {
    if (!(await conn.read())?.every((byte) => byte === PREFACE[at++])) {
      throw new Error("The peer has no direct streams");
    }
  }
  conn.setReadDeadline(undefined);
}
