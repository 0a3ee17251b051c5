/**
 * Names of ckit's HTTP protocol.
 *
 * @module
 */

/** The prefix of all transport routes. */
export const BASE_PATH = "/api/v1/ckit/transport/";

/** Receives packets. */
export const MESSAGE_PATH = "/api/v1/ckit/transport/message";

/** Opens a connection. */
export const STREAM_PATH = "/api/v1/ckit/transport/stream";

/** Every peer responds with 404, which serves as a liveness check where PING is unavailable. */
export const PING_PATH = "/api/v1/ckit/transport/ping";

/** Compared exactly, as ckit does. */
export const CONTENT_TYPE = "application/x.ckit";

/**
 * Requests an {@link EMPTY_FRAME} in response to all data on a connection. An extension that ckit
 * ignores.
 *
 * Deno's `fetch` leaves Nagle's algorithm on (RFC 896), so a small write waits for the previous
 * one's ACK. A peer with nothing to send delays that ACK by up to 40 ms (RFC 1122 §4.2.3.2).
 */
export const ACK_HEADER = "x-ck-answer";

/** A frame without payload. All readers skip it, including ckit's. */
export const EMPTY_FRAME: Uint8Array = Uint8Array.of(0xcc, 0, 0);

/** A truncated frame header. All readers fail on it, including ckit's. */
export const TRUNCATED_FRAME: Uint8Array = Uint8Array.of(0xcc);

/** RFC 9113 §7: "the stream is no longer needed". */
export const CANCEL = 0x8;

/** RFC 9113 §7: the stream was not processed, so a retry is safe. */
export const REFUSED_STREAM = 0x7;

/**
 * Time after a local close that the peer may stall, or stay open after receiving all data.
 * `Conn.close` documents it for every runtime.
 */
export const LINGER_MS = 30_000;

/** Returns the likely cause of an unexpected response, as an error message suffix. */
export function hintOf(status: number): string {
  switch (status) {
    case 200:
      return ": another handler takes the request. Mount routes() before it";
    case 301:
    case 302:
    case 303:
    case 307:
    case 308:
      return ": middleware redirects the request. Mount routes() before it";
    case 401:
      return ": middleware requires credentials. Mount routes() before the login";
    case 403:
      return ": the node there cannot authenticate this caller, or middleware requires credentials. Give all nodes one 'secret', and mount routes() before the login";
    case 404:
      return `: no node's routes are mounted there. Mount routes() at "/" of an app without a basePath`;
    case 421:
      return ": the request passed a reverse proxy. Use the address of the node's own server";
    case 422:
      return ": its framework has already consumed the request body. Mount routes() before body parsers";
    case 503:
      return ": the node there is not started, or stopped, or overloaded";
    case 505:
      return ": a proxy or the server uses HTTP/1.1";
    default:
      return ": middleware or a proxy may refuse the request. Mount routes() before middleware";
  }
}
