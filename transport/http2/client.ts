/**
 * The interface between sessions and HTTP/2 clients: `h2c/` in cleartext, and with TLS `node:http2`
 * on Node and Bun, and `fetch` on Deno.
 *
 * @module
 */
import type { Conn, UnreachableError } from "../transport.ts";
import type { TlsCredentials } from "./options.ts";

/** ckit's responses have no body. An unexpected body is discarded up to this size, then reset. */
export const MAX_SKIPPED_BYTES: number = 64 * 1024;

/**
 * Session memory limit. Node's default of 10 MB cannot hold a large state exchange and a few
 * connections.
 */
export const SESSION_MEMORY_MB = 256;

/** The outcome of a request. */
export interface RequestResult {
  /** HTTP status; 0 when the stream ended without one. */
  readonly status: number;
  /** Without a status: the peer did not process the request, so a retry is safe. */
  readonly refused: boolean;
  /** Without a status: it ended because the local side cancelled it. */
  readonly cancelled: boolean;
  /** Without a status: the link is unusable. */
  readonly lost: boolean;
  /** Without a status: connecting failed. Lazy links only; others fail in `connect()`. */
  readonly connectError?: UnreachableError;
  /** Without a status: the request that was connecting was cancelled. Lazy links only. */
  readonly unsent?: boolean;
  /** Without a status: the underlying error. */
  readonly cause?: unknown;
}

/** One POST of packets. */
export interface PacketRequest {
  /** Settles when the stream is closed. Never rejects. */
  readonly result: Promise<RequestResult>;
  /** Resets the stream. */
  cancel(): void;
}

/** One POST that becomes a connection. */
export interface StreamRequest {
  /** Settles with the status. Never rejects. */
  readonly result: Promise<RequestResult>;
  /** Settles when the stream is closed, with whether it was reset. Never rejects. */
  readonly closed: Promise<boolean>;
  /** Resets the stream. */
  cancel(): void;
  /** Wraps the request and response bodies as a connection. Call once, after status 200. */
  conn(options: StreamConnOptions): Conn;
}

/** Options of {@link StreamRequest.conn}. */
export interface StreamConnOptions {
  /** Called whenever data arrives. */
  readonly onActivity: () => void;
  /** Called once, when the stream has closed. */
  readonly onClosed: () => void;
}

/** Callbacks from a link to its session. */
export interface LinkEvents {
  /** Data arrived from the peer. */
  readonly onActivity: () => void;
  /** The peer accepts no more requests (GOAWAY). */
  readonly onRetired: () => void;
  /** Called once, when the link has closed. */
  readonly onClosed: () => void;
}

/** One HTTP/2 connection to a peer, or an emulation of one. */
export interface Link {
  /** Whether the connection is only made by the first request. */
  readonly lazy: boolean;
  /** Whether it is closing or closed. */
  readonly ended: boolean;
  /** The peer's concurrent stream limit. */
  readonly maxStreams: number;
  /** Registers the callbacks. Call once, in the turn in which the link was obtained. */
  listen(events: LinkEvents): void;
  /**
   * Sends a body.
   *
   * @throws {Error} When the link ended; nothing was sent.
   */
  post(path: string, body: Uint8Array): PacketRequest;
  /**
   * Opens a stream.
   *
   * @throws {Error} When the link ended; nothing was sent.
   */
  call(path: string): StreamRequest;
  /** Resolves with whether the peer responded. May never settle, and never rejects. */
  ping(): Promise<boolean>;
  /** Closes after the open streams finish. */
  close(): void;
  /** Resets open streams and closes. */
  destroy(): void;
}

/** A factory of links. */
export interface Client {
  /**
   * Opens a link to an address.
   *
   * @throws {UnreachableError} When connecting fails or times out.
   */
  connect(address: string, credentials: TlsCredentials | undefined): Promise<Link>;
  /** Cancels pending connection attempts. Existing links stay open. */
  close(): void;
}
