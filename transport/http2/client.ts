/**
 * The seam between sessions and what carries them: `node:http2` on Node and Bun, `fetch` on Deno.
 *
 * @module
 */
import type { Conn, UnreachableError } from "../transport.ts";
import type { TlsCredentials } from "./options.ts";

/** A peer that answers 200 with a body is not ckit; this much of it is skipped, then the stream is reset. */
export const MAX_SKIPPED_BYTES: number = 64 * 1024;

/** MB a session may hold; Node's default of 10 is less than one large state exchange beside a few connections. */
export const SESSION_MEMORY_MB = 256;

/** The outcome of a request. */
export interface Answer {
  /** HTTP status; 0 when the stream ended without one. */
  readonly status: number;
  /** Without a status: the peer did not process the request, so a retry is safe. */
  readonly refused: boolean;
  /** Without a status: it ended because the local side cancelled it. */
  readonly cancelled: boolean;
  /** Without a status: the link itself is of no more use. */
  readonly lost: boolean;
  /** Without a status: connecting failed. Lazy links only; others fail in `connect()`. */
  readonly unconnected?: UnreachableError;
  /** Without a status: the request that was connecting was cancelled. Lazy links only. */
  readonly unsent?: boolean;
  /** Why there is no status. */
  readonly cause?: unknown;
}

/** One POST of packets. */
export interface Posted {
  /** Settles when the stream is closed. Never rejects. */
  readonly answer: Promise<Answer>;
  /** Resets the stream. */
  cancel(): void;
}

/** One POST that becomes a connection. */
export interface Called {
  /** Settles with the status. Never rejects. */
  readonly answer: Promise<Answer>;
  /** Settles when the stream is closed, with whether it was reset. Never rejects. */
  readonly closed: Promise<boolean>;
  /** Resets the stream. */
  cancel(): void;
  /** The body of both directions. Once, after a status of 200. */
  conn(options: CalledConnOptions): Conn;
}

/** Options of {@link Called.conn}. */
export interface CalledConnOptions {
  /** Called whenever something arrives. */
  readonly onHeard: () => void;
  /** Called once, when the stream is gone. */
  readonly onGone: () => void;
}

/** Callbacks from a link to its session. */
export interface LinkEvents {
  /** Data arrived from the peer. */
  readonly onHeard: () => void;
  /** The peer takes no more requests (GOAWAY). */
  readonly onRetired: () => void;
  /** The link is gone. Once. */
  readonly onClosed: () => void;
}

/** One HTTP/2 connection to a peer, or what behaves like one. */
export interface Link {
  /** Whether the connection is only made by the first request. */
  readonly lazy: boolean;
  /** Whether it is closing or closed. */
  readonly ended: boolean;
  /** Streams that the peer takes at a time. */
  readonly maxStreams: number;
  /** Registers the callbacks. Call once, in the turn in which the link was obtained. */
  listen(events: LinkEvents): void;
  /**
   * Sends a body.
   *
   * @throws {Error} When the link ended; nothing was sent.
   */
  post(path: string, body: Uint8Array): Posted;
  /**
   * Opens a stream.
   *
   * @throws {Error} When the link ended; nothing was sent.
   */
  call(path: string): Called;
  /** Resolves with whether the peer responded. May never settle, and never rejects. */
  ping(): Promise<boolean>;
  /** Closes once the streams that are open are done. */
  close(): void;
  /** Resets what is open and closes. */
  destroy(): void;
}

/** Makes links. */
export interface Client {
  /**
   * Connects.
   *
   * @throws {UnreachableError} When connecting fails or times out.
   */
  connect(address: string, credentials: TlsCredentials | undefined): Promise<Link>;
  /** Cancels pending connection attempts. Existing links stay open. */
  close(): void;
}
