/**
 * Fault injection for transports.
 *
 * @module
 */
import {
  type Conn,
  ConnResetError,
  type DialOptions,
  type SendOptions,
  type Transport,
  type TransportHandlers,
  type TransportStats,
  UnreachableError,
} from "./transport.ts";
import { inheritRouteGuard } from "./secure/route_guard.ts";
import { assertOptions, assertRange } from "../kit/pure/arguments.ts";

/** Options of {@link faulty}. Probabilities are 0…1 and drawn independently for each packet, dial and write. */
export interface FaultyOptions {
  /** A seeded generator, uniform in [0, 1). The same call sequence produces the same faults. */
  readonly random: () => number;
  /**
   * Probability that a packet is lost.
   *
   * @default {0}
   */
  readonly drop?: number;
  /**
   * Probability that a packet is sent twice.
   *
   * @default {0}
   */
  readonly duplicate?: number;
  /**
   * Maximum delay of packets and dials in milliseconds, drawn uniformly from 0. Delayed packets are
   * reordered, and `replaces` applies only after the delay. 0 sends immediately.
   *
   * @default {0}
   */
  readonly delayMs?: number;
  /**
   * Probability that dialling fails. The error's `refused` is `false`, since the peer is still
   * running.
   *
   * @default {0}
   */
  readonly refuse?: number;
  /**
   * Probability that a write on a dialled connection resets it instead.
   *
   * @default {0}
   */
  readonly reset?: number;
  /**
   * Simulates a network partition: returns whether an address is currently unreachable. Default:
   * none is.
   *
   * Reads and writes on open connections to such an address reset them. For inbound connections
   * this requires `remoteAddr` to be the peer's address, as in memory; over HTTP, wrap the peer's
   * transport too.
   */
  readonly unreachable?: (to: string) => boolean;
}

/**
 * Wraps a transport to drop, delay, duplicate, refuse and reset outgoing traffic. To affect
 * incoming traffic, wrap the senders. Closing the wrapper closes the inner transport.
 *
 * @example Usage
 * ```ts
 * import { faulty, memoryNetwork } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * const transport = faulty(memoryNetwork().transport("a:1"), { random: () => 0.5, drop: 1 });
 * transport.send("b:1", Uint8Array.of(1));
 * assertEquals(transport.stats.packetsDropped, 1);
 * await transport.close();
 * ```
 *
 * @throws {RangeError} When a probability is not within 0…1 or the delay is negative.
 */
export function faulty(transport: Transport, options: FaultyOptions): Transport {
  assertOptions("inject faults", options, [
    "random",
    "drop",
    "duplicate",
    "delayMs",
    "refuse",
    "reset",
    "unreachable",
  ]);
  const { random, drop = 0, duplicate = 0, delayMs = 0, refuse = 0, reset = 0 } = options;
  for (const [name, value] of Object.entries({ drop, duplicate, refuse, reset })) {
    assertRange("inject faults", name, value, { min: 0, max: 1 });
  }
  assertRange("inject faults", "delayMs", delayMs, { min: 0 });
  const timers = new Map<ReturnType<typeof setTimeout>, () => void>();
  let dropped = 0;
  let closed = false;

  const chance = (probability: number) => probability > 0 && random() < probability;
  const isPartitioned = (to: string) => options.unreachable?.(to) === true;

  function later(act: () => void, cancelled: () => void): void {
    const timer = setTimeout(() => {
      timers.delete(timer);
      act();
    }, random() * delayMs);
    timers.set(timer, cancelled);
  }

  function send(to: string, packet: Uint8Array, sendOptions?: SendOptions): void {
    if (closed) return;
    if (isPartitioned(to) || chance(drop)) {
      dropped++;
      return;
    }
    const copies = chance(duplicate) ? 2 : 1;
    const kept = delayMs > 0 ? packet.slice() : packet;
    for (let copy = 0; copy < copies; copy++) {
      // A second copy under the same key would only replace the first.
      const own = copy === 0 ? sendOptions : undefined;
      if (delayMs > 0) {
        later(() => {
          if (isPartitioned(to)) dropped++;
          else transport.send(to, kept, own);
        }, () => dropped++);
      } else transport.send(to, kept, own);
    }
  }

  async function dial(to: string, dialOptions: DialOptions = {}): Promise<Conn> {
    if (closed) throw new UnreachableError(to, "The transport is closed");
    if (isPartitioned(to) || chance(refuse)) {
      throw new UnreachableError(to, `${to} is unreachable (injected fault)`);
    }
    if (delayMs > 0) await dialDelay(to, dialOptions.signal);
    if (isPartitioned(to)) throw new UnreachableError(to, `${to} is unreachable (injected fault)`);
    const conn = await transport.dial(to, dialOptions);
    return reset > 0 || options.unreachable !== undefined ? faultyConn(conn, to, reset) : conn;
  }

  function dialDelay(to: string, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    return new Promise<void>((resolve, reject) => {
      const abort = () => reject(signal?.reason);
      signal?.addEventListener("abort", abort, { once: true });
      const withCleanup = (act: () => void) => () => {
        signal?.removeEventListener("abort", abort);
        act();
      };
      later(
        withCleanup(resolve),
        withCleanup(() => reject(new UnreachableError(to, "The transport is closed"))),
      );
    });
  }

  function faultyConn(conn: Conn, to: string, reset: number): Conn {
    const broken = () => {
      const error = new ConnResetError("The connection was reset (injected fault)");
      conn.abort(error);
      return error;
    };
    return {
      remoteAddr: conn.remoteAddr,
      async read(): Promise<Uint8Array | undefined> {
        const bytes = await conn.read();
        if (isPartitioned(to)) throw broken();
        return bytes;
      },
      write: (bytes) =>
        isPartitioned(to) || chance(reset) ? Promise.reject(broken()) : conn.write(bytes),
      setReadDeadline: (afterMs) => conn.setReadDeadline(afterMs),
      close: () => conn.close(),
      abort: (reason) => conn.abort(reason),
      [Symbol.asyncDispose]: () => conn.close(),
    };
  }

  function close(): Promise<void> {
    closed = true;
    for (const [timer, cancelled] of timers) {
      clearTimeout(timer);
      cancelled();
    }
    timers.clear();
    return transport.close();
  }

  return {
    ...inheritRouteGuard(transport),
    get stats(): TransportStats {
      const stats = transport.stats;
      return Object.freeze({ ...stats, packetsDropped: stats.packetsDropped + dropped });
    },
    serve(handlers: TransportHandlers): void {
      if (options.unreachable === undefined) return transport.serve(handlers);
      transport.serve({
        packet: (bytes, from) => handlers.packet(bytes, from),
        connection: (conn) => handlers.connection(faultyConn(conn, conn.remoteAddr, 0)),
      });
    },
    send,
    dial,
    close,
    [Symbol.asyncDispose]: close,
  };
}
