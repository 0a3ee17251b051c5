/**
 * Streams over a socket of their own, on the members' port. They cost less than HTTP/2, and avoid
 * Nagle's algorithm, which Deno's `fetch` cannot turn off.
 *
 * @module
 */
import type { Socket } from "node:net";
import { hostPort } from "../../kit/pure/ip.ts";
import { trimOldest } from "../../kit/pure/trim_oldest.ts";
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { connectorFor } from "../conn/connector.ts";
import { type DialScope, OutboundConns } from "../conn/outbound_conns.ts";
import { handOver } from "../conn/hand_over.ts";
import type { ClientTlsOptions } from "../http2/options.ts";
import {
  CONNECT_TIMEOUT_MS,
  connectFailure,
  mayBeRefused,
  timeoutError,
} from "../http2/connect_failure.ts";
import type { LivenessMonitor } from "../liveness/monitor.ts";
import { socketMonitor } from "../liveness/socket_monitor.ts";
import {
  type Conn,
  ConnResetError,
  type Transport,
  type TransportHandlers,
  UnreachableError,
} from "../transport.ts";
import { PREFACE } from "./sniff.ts";
import { SocketConn } from "./socket_conn.ts";
import { inheritRouteGuard } from "../secure/route_guard.ts";
import { currentCredentials } from "../tls/current_credentials.ts";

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
  readonly #liveness: LivenessMonitor;
  readonly #accepted = new Set<Socket>();
  readonly #fallbackUntilMs = new Map<string, number>();
  /** The addresses that have completed a handshake; `Infinity` unless a later one got no response. */
  readonly #silentSinceMs = new Map<string, number>();
  #handlers: TransportHandlers | undefined;

  constructor(tls: ClientTlsOptions | undefined, keepAlive?: KeepAlive) {
    this.#keepAlive = keepAlive;
    this.#dialled = new OutboundConns(keepAlive);
    this.#tls = tls;
    this.#liveness = socketMonitor(tls);
  }

  /** Accepts a socket that the listener identified as a direct stream. */
  readonly accept = (socket: Socket): void => {
    const conn = new SocketConn(
      socket,
      hostPort(socket.remoteAddress ?? "unknown", socket.remotePort ?? 0),
    );
    if (this.#handlers === undefined || this.#accepted.size >= MAX_ACCEPTED) return conn.abort();
    this.#accepted.add(socket.on("close", () => this.#accepted.delete(socket)));
    conn.setReadDeadline(HANDSHAKE_TIMEOUT_MS);
    readPreface(conn).then(() => {
      socket.write(PREFACE);
      conn.useRecords();
      handOver(conn, this.#handlers);
    }).catch(() => conn.abort());
  };

  /** A transport that dials directly when `lowLatency` is set or `prefersDirect`, and otherwise, or if that fails, by `base`. */
  over(base: Transport, prefersDirect?: (to: string) => boolean): Transport {
    const close = () => {
      this.#handlers = undefined;
      this.#dialled.close();
      this.#liveness.close();
      for (const socket of this.#accepted) socket.destroy();
      return base.close();
    };
    return {
      ...inheritRouteGuard(base),
      get stats() {
        return base.stats;
      },
      serve: (handlers) => base.serve(this.#handlers = handlers),
      send: (to, packet, options) => base.send(to, packet, options),
      dial: (to, options = {}) => {
        // A members' port has no limits, and its streams share one HTTP/2 socket.
        const overHttp = () => base.dial(to, { ...options, longLived: false });
        if (!(options.lowLatency === true || prefersDirect?.(to)) || !this.#mayDial(to)) {
          return overHttp();
        }
        return this.#dialled.dial(to, options, (scope) => this.#dial(to, scope)).catch((error) =>
          // A dial that straddles the end of a partition must not stay on the slower transport.
          error instanceof UnreachableError ? Promise.reject(error) : overHttp()
        );
      },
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

  /** Whether a silent address is a member that has had direct streams, rather than a proxy. */
  #isPaused(to: string): boolean {
    const nowMs = performance.now();
    const sinceMs = Math.min(this.#silentSinceMs.get(to) ?? -Infinity, nowMs);
    if (sinceMs > -Infinity) this.#silentSinceMs.set(to, sinceMs);
    return nowMs - sinceMs < FALLBACK_MS;
  }

  async #dial(to: string, scope: DialScope): Promise<Conn> {
    const { signal, release } = scope;
    const socket = (await connectorFor(this.#tls))(to, currentCredentials(this.#tls));
    if (this.#keepAlive !== undefined) socket.on("close", this.#keepAlive.add(socket));
    const conn = new SocketConn(socket, to);
    signal.addEventListener("abort", () => conn.abort());
    if (signal.aborted) conn.abort();
    let connectedMs: number | undefined;
    conn.setReadDeadline(CONNECT_TIMEOUT_MS);
    socket.once(this.#tls === undefined ? "connect" : "secureConnect", () => {
      connectedMs = performance.now();
      conn.setReadDeadline(HANDSHAKE_TIMEOUT_MS);
      socket.setNoDelay(true).write(PREFACE);
    });
    try {
      await readPreface(conn);
    } catch (error) {
      conn.abort();
      if (connectedMs === undefined) {
        const { cause } = error as Error;
        if (mayBeRefused(cause)) throw await connectFailure(to, cause);
        throw (error as Error).name === "TimeoutError"
          ? timeoutError(to, CONNECT_TIMEOUT_MS)
          : error;
      }
      // The caller's own timeout may be shorter than the handshake's.
      const isSilent = (error as Error).name === "TimeoutError" ||
        (signal.aborted && performance.now() - connectedMs >= HANDSHAKE_TIMEOUT_MS / 2);
      if (isSilent && this.#isPaused(to)) throw timeoutError(to, HANDSHAKE_TIMEOUT_MS);
      if (isSilent) this.#fallbackUntilMs.set(to, performance.now() + FALLBACK_MS);
      throw error;
    }
    trimOldest(this.#silentSinceMs.set(to, Infinity), MAX_ACCEPTED);
    socket.on("close", release);
    conn.useRecords(this.#liveness);
    return conn;
  }
}

/** Reads the preface. Neither end sends more before the client has read the echo. */
async function readPreface(conn: Conn): Promise<void> {
  for (let at = 0; at < PREFACE.length;) {
    const bytes = await conn.read();
    if (bytes === undefined) throw new ConnResetError("The peer ended the stream in its preface");
    if (bytes.some((byte, i) => byte !== PREFACE[at + i])) {
      throw new Error("The peer has no direct streams");
    }
    at += bytes.length;
  }
  conn.setReadDeadline(undefined);
}
