/**
 * The transport interface. It offers best-effort **packets**, which may be lost or delayed but
 * never block the sender, and reliable **connections**, which are ordered duplex byte streams with
 * back-pressure. HTTP and memory transports implement it; `faulty` wraps either.
 *
 * @module
 */

/** A duplex byte stream. Chunk boundaries are not preserved. */
export interface Conn extends AsyncDisposable {
  /** The peer's address, for diagnostics only: over HTTP it has an ephemeral client port. */
  readonly remoteAddr: string;
  /**
   * The next bytes, or `undefined` at the end of the stream. One read at a time.
   *
   * @throws {DOMException} `TimeoutError` once the read deadline passed.
   * @throws {ConnResetError} When the other end reset the stream.
   */
  read(): Promise<Uint8Array | undefined>;
  /**
   * Writes bytes; resolves once there is room for more (back-pressure). The bytes must not change until then.
   *
   * @throws {ConnResetError} When either end closed the stream.
   */
  write(bytes: Uint8Array): Promise<void>;
  /**
   * Sets the deadline, in milliseconds from now, after which pending and new reads fail with a
   * `TimeoutError`. A busy event loop gets a few more turns. `undefined` clears it.
   */
  setReadDeadline(afterMs: number | undefined): void;
  /**
   * Flushes and closes the write side, and releases the stream once the peer has closed too.
   * Idempotent.
   *
   * Written data is delivered even to a slow reader. A peer that reads nothing for 30 seconds, or
   * has all data and does not close for 30 seconds, is reset and may lose unread data. Memory
   * connections have no such limit. Whether the promise waits for the peer depends on the runtime;
   * {@link abort} ends the wait.
   */
  close(): Promise<void>;
  /** Resets both directions immediately. Idempotent. After {@link close}, it drops unsent data. */
  abort(reason?: unknown): void;
}

/** The stream was reset or closed while it was in use. */
export class ConnResetError extends Error {
  /** For `switch` across realms. */
  override readonly name = "ConnResetError";
}

/** Options of {@link UnreachableError}. */
export interface UnreachableErrorOptions extends ErrorOptions {
  /** Whether the remote host refused the connection. @default {false} */
  readonly refused?: boolean;
  /** The HTTP status with which the server responded. @default {undefined} */
  readonly status?: number;
}

/** Dialling failed: the peer was unreachable, refused the connection or timed out. */
export class UnreachableError extends Error {
  /** For `switch` across realms. */
  override readonly name = "UnreachableError";
  /** The address that was dialled. */
  readonly address: string;
  /**
   * Whether the remote host refused the connection: it is up, but no process listens on the port
   * (at any address of a host name). `false` for an unexpected response, and for a timeout, since
   * the peer may be alive.
   */
  readonly refused: boolean;
  /** The HTTP status, if a server responded without opening a connection. */
  readonly status: number | undefined;
  /** Creates the error for one address. */
  constructor(address: string, message: string, options: UnreachableErrorOptions = {}) {
    super(message, options);
    this.address = address;
    this.refused = options.refused ?? false;
    this.status = options.status;
  }
}

/** Handlers for incoming traffic. They must not throw or block. */
export interface TransportHandlers {
  /** Receives a packet and takes ownership of `bytes`. */
  packet(bytes: Uint8Array, from: string): void;
  /**
   * Receives an inbound connection, which the handler must close or abort. A throw or rejection
   * resets it.
   */
  connection(conn: Conn): void;
}

/** Options of {@link Transport.send}. */
export interface SendOptions {
  /** A queued, unsent packet to the same address with the same key is replaced, in its place, by this one. */
  readonly replaces?: string;
}

/** Options of {@link Transport.dial}. */
export interface DialOptions {
  /** A hint that the stream carries many small messages and detects a dead peer by itself. @default {false} */
  readonly lowLatency?: boolean;
  /** A hint that the stream may outlast a server's limits on the size and duration of a request. @default {false} */
  readonly longLived?: boolean;
  /** Ends the dialling and, later, the connection. */
  readonly signal?: AbortSignal;
  /** Maximum lifetime of the connection in milliseconds, including dialling. Default: no limit. */
  readonly timeoutMs?: number;
}

/** Monotonic counters since creation, and the gauges `openConnections` and `queuedPackets`. */
export interface TransportStats {
  /** Packets that the peer accepted. */
  readonly packetsSent: number;
  /** Packets delivered to the handler. */
  readonly packetsReceived: number;
  /** Payload bytes of the packets sent. */
  readonly bytesSent: number;
  /** Payload bytes of the packets received. */
  readonly bytesReceived: number;
  /** Packets that were not delivered: refused, timed out, unreachable. */
  readonly packetsFailed: number;
  /** Payload bytes of the failed packets. */
  readonly bytesFailed: number;
  /** Packets dropped because a queue was full. */
  readonly packetsDropped: number;
  /** Queued packets that a newer one replaced. */
  readonly packetsReplaced: number;
  /** Incoming requests rejected for their protocol, content type or framing. */
  readonly requestsRefused: number;
  /** Packets currently queued for sending. */
  readonly queuedPackets: number;
  /** Connections dialled and opened. */
  readonly connectionsOpened: number;
  /** Connections that peers opened. */
  readonly connectionsAccepted: number;
  /** Currently open connections, inbound and outbound. */
  readonly openConnections: number;
  /** Payload bytes written to connections. */
  readonly connectionBytesSent: number;
  /** Payload bytes read from connections. */
  readonly connectionBytesReceived: number;
}

/** Moves bytes between nodes. Addresses are `host:port`, IPv6 in brackets. */
export interface Transport extends AsyncDisposable {
  /** Starts delivering incoming traffic to `handlers`. Call it once; earlier traffic is refused. */
  serve(handlers: TransportHandlers): void;
  /**
   * Queues a packet for best-effort delivery. Never throws or blocks; loss is visible only in
   * {@link stats}.
   */
  send(to: string, packet: Uint8Array, options?: SendOptions): void;
  /**
   * Opens a connection.
   *
   * @throws {UnreachableError} When dialling fails or times out.
   */
  dial(to: string, options?: DialOptions): Promise<Conn>;
  /** Counts and gauges. */
  readonly stats: TransportStats;
  /** Refuses further traffic, drops queued packets and resets connections. Idempotent. */
  close(): Promise<void>;
}
