/**
 * A transport without a network: the real framing over connections in memory. It needs no scheduler,
 * unlike the virtual-time network of `cluster/coordination/memory/network.ts`, which explains the difference.
 *
 * @module
 */
import { memConnPair } from "./memory_conn.ts";
import { type Counters, counters } from "../_counters.ts";
import { type DialScope, OutboundConns } from "../conn/outbound_conns.ts";
import { framed } from "../conn/framed.ts";
import { handOver } from "../conn/hand_over.ts";
import { PacketQueue } from "../_packet_queue.ts";
import { encodeFrame, FrameReader, payloadBytes } from "../frame.ts";
import {
  type Conn,
  type DialOptions,
  type SendOptions,
  type Transport,
  type TransportHandlers,
  type TransportStats,
  UnreachableError,
} from "../transport.ts";
import { assertNoOptions } from "../../kit/pure/arguments.ts";

/** Options of {@link MemoryNetwork.transport}. All sizes in bytes. */
export interface MemoryTransportOptions {
  /**
   * Maximum queued packets across all addresses. The oldest is dropped beyond it.
   *
   * @default {1000}
   */
  readonly maxQueuedPackets?: number;
  /**
   * Maximum size of an incoming packet or connection frame.
   *
   * @default {67108864}
   */
  readonly maxFrameBytes?: number;
  /**
   * Maximum concurrent inbound connections. Dialling fails beyond it.
   *
   * @default {256}
   */
  readonly maxConnections?: number;
  /**
   * Bytes buffered in each direction of a connection before writes block.
   *
   * @default {65536}
   */
  readonly maxBufferBytes?: number;
}

/** Transports that reach each other by address. */
export interface MemoryNetwork {
  /**
   * Creates the transport at an address. The address is free again once it is closed.
   *
   * @throws {Error} When the address is taken.
   */
  transport(address: string, options?: MemoryTransportOptions): Transport;
  /** Stalls an address: packets and dials to it wait until it is released. */
  hold(address: string): void;
  /** Ends {@link hold} and delivers the pending traffic. */
  release(address: string): void;
}

/**
 * Creates an in-memory network. Packets arrive in order, in a later microtask. They are lost only
 * if a transport is closed or full.
 *
 * @example Usage
 * ```ts
 * import { memoryNetwork } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * const network = memoryNetwork();
 * const a = network.transport("a:1");
 * const b = network.transport("b:1");
 * const received = Promise.withResolvers<Uint8Array>();
 * b.serve({ packet: (bytes) => received.resolve(bytes), connection: (conn) => conn.abort() });
 * a.send("b:1", Uint8Array.of(1, 2, 3));
 * assertEquals(await received.promise, Uint8Array.of(1, 2, 3));
 * await a.close();
 * await b.close();
 * ```
 */
export function memoryNetwork(): MemoryNetwork {
  assertNoOptions("create a network", arguments[0]);
  const net = new Net();
  return Object.freeze({
    transport(address: string, options: MemoryTransportOptions = {}): Transport {
      if (net.transports.has(address)) {
        throw new Error(
          `Cannot create a transport as its address must be free: current value is ${address}`,
        );
      }
      const transport = new MemoryTransport(net, address, options);
      net.transports.set(address, transport);
      return transport;
    },
    hold: (address: string) => {
      net.held.add(address);
    },
    release: (address: string) => {
      net.held.delete(address);
      for (const wake of net.waiting.splice(0)) wake();
    },
  });
}

class Net {
  readonly transports = new Map<string, MemoryTransport>();
  readonly held = new Set<string>();
  /** Operations to retry after a release. */
  readonly waiting: (() => void)[] = [];
}

class MemoryTransport implements Transport {
  readonly #net: Net;
  readonly #address: string;
  readonly #options: Required<MemoryTransportOptions>;
  readonly #queue: PacketQueue;
  readonly #sending = new Set<string>();
  readonly #counters: Counters = counters();
  readonly #conns = new Set<Conn>();
  readonly #dialled = new OutboundConns();
  #closed = false;
  #handlers: TransportHandlers | undefined;
  #accepted = 0;

  constructor(net: Net, address: string, options: MemoryTransportOptions) {
    this.#net = net;
    this.#address = address;
    this.#options = {
      maxQueuedPackets: options.maxQueuedPackets ?? 1_000,
      maxFrameBytes: options.maxFrameBytes ?? 64 * 1024 * 1024,
      maxConnections: options.maxConnections ?? 256,
      maxBufferBytes: options.maxBufferBytes ?? 64 * 1024,
    };
    this.#queue = new PacketQueue({
      maxPackets: this.#options.maxQueuedPackets,
      maxBytes: Infinity,
    });
  }

  get stats(): TransportStats {
    return Object.freeze({ ...this.#counters, queuedPackets: this.#queue.size });
  }

  serve(handlers: TransportHandlers): void {
    if (this.#handlers !== undefined) {
      throw new Error("Cannot serve as this transport is already serving");
    }
    if (this.#closed) throw new Error("Cannot serve as this transport is closed");
    this.#handlers = handlers;
  }

  send(to: string, packet: Uint8Array, options?: SendOptions): void {
    if (this.#closed) return;
    const { dropped, replaced } = this.#queue.push(to, encodeFrame(packet), options?.replaces);
    this.#counters.packetsDropped += dropped;
    if (replaced) this.#counters.packetsReplaced++;
    if (this.#sending.has(to)) return;
    this.#sending.add(to);
    queueMicrotask(() => this.#drain(to));
  }

  #drain(to: string): void {
    if (this.#closed) return;
    if (this.#net.held.has(to)) {
      this.#net.waiting.push(() => this.#drain(to));
      return;
    }
    this.#sending.delete(to);
    for (const frame of this.#queue.take(to, Infinity, Infinity)) {
      if (this.#net.transports.get(to)?.receive(frame, this.#address)) {
        this.#counters.packetsSent++;
        this.#counters.bytesSent += payloadBytes(frame);
      } else {
        this.#counters.packetsFailed++;
        this.#counters.bytesFailed += payloadBytes(frame);
      }
    }
  }

  /** Receives one body of frames, like the HTTP endpoint. */
  receive(body: Uint8Array, from: string): boolean {
    if (this.#handlers === undefined) {
      this.#counters.requestsRefused++;
      return false;
    }
    try {
      const reader = new FrameReader({ maxFrameBytes: this.#options.maxFrameBytes });
      for (const packet of reader.push(body)) {
        this.#counters.packetsReceived++;
        this.#counters.bytesReceived += packet.length;
        this.#handlers.packet(packet, from);
      }
      return true;
    } catch {
      this.#counters.requestsRefused++;
      return false;
    }
  }

  dial(to: string, options: DialOptions = {}): Promise<Conn> {
    return this.#dialled.dial(to, options, async (scope) => {
      await this.#waitUntilReleased(to, scope.signal);
      return this.#open(to, scope);
    });
  }

  /** Waits as long as the address is held. */
  async #waitUntilReleased(to: string, scope: AbortSignal): Promise<void> {
    await Promise.resolve();
    while (this.#net.held.has(to) && !scope.aborted) {
      await new Promise<void>((resolve, reject) => {
        const abort = () => reject(scope.reason);
        scope.addEventListener("abort", abort, { once: true });
        this.#net.waiting.push(() => {
          scope.removeEventListener("abort", abort);
          resolve();
        });
      });
    }
    scope.throwIfAborted();
  }

  #open(to: string, { signal, release }: DialScope): Conn {
    const peer = this.#net.transports.get(to);
    if (peer === undefined) {
      throw new UnreachableError(to, `Cannot connect to ${to}: connection refused`, {
        refused: true,
      });
    }
    const [own, other] = memConnPair({
      maxBufferBytes: this.#options.maxBufferBytes,
      addrs: [this.#address, to],
    });
    if (!peer.accept(other)) throw new UnreachableError(to, `${to} is not accepting connections`);
    const end = () => own.abort(signal.reason);
    signal.addEventListener("abort", end, { once: true });
    this.#counters.connectionsOpened++;
    return this.#counted(own, () => {
      signal.removeEventListener("abort", end);
      release();
    });
  }

  /** Accepts an inbound connection, or returns `false` to refuse it. */
  accept(body: Conn): boolean {
    const handlers = this.#handlers;
    if (handlers === undefined || this.#accepted >= this.#options.maxConnections) {
      this.#counters.requestsRefused++;
      return false;
    }
    this.#accepted++;
    this.#counters.connectionsAccepted++;
    const conn = this.#counted(body, () => {
      this.#accepted--;
    });
    queueMicrotask(() => handOver(conn, handlers));
    return true;
  }

  #counted(body: Conn, onDone: () => void): Conn {
    const conn = framed(body, {
      maxFrameBytes: this.#options.maxFrameBytes,
      onSent: (bytes) => this.#counters.connectionBytesSent += bytes,
      onReceived: (bytes) => this.#counters.connectionBytesReceived += bytes,
    });
    this.#counters.openConnections++;
    this.#conns.add(conn);
    const done = () => {
      if (!this.#conns.delete(conn)) return;
      this.#counters.openConnections--;
      onDone();
    };
    const { close, abort } = conn;
    return Object.assign(conn, {
      close: () => {
        done();
        return close();
      },
      abort: (reason?: unknown) => {
        done();
        abort(reason);
      },
      [Symbol.asyncDispose]: () => conn.close(),
    });
  }

  close(): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.#closed = true;
    this.#net.transports.delete(this.#address);
    this.#handlers = undefined;
    this.#counters.packetsDropped += this.#queue.clear();
    this.#dialled.close();
    for (const conn of [...this.#conns]) conn.abort(new Error("The transport is closed"));
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
