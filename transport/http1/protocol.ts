/**
 * The transport for servers with default options, which may lack HTTP/2 and limit request bodies.
 *
 * A connection is one streamed response at a time, and a series of POSTs of bounded length and duration in
 * the other direction. Only the dialler makes requests.
 *
 * @module
 */

/** Receives packets, in ckit's body format. */
export const PACKETS_PATH = "/api/v1/ckit/transport/h1/message";
/** Opens a connection. The response carries the acceptor's records. */
export const OPEN_PATH = "/api/v1/ckit/transport/h1/open";
/** Receives the next bytes of the dialler's records. */
export const UPLOAD_PATH = "/api/v1/ckit/transport/h1/upload";
/** Ends a connection's response, and continues its records in a new one. */
export const DOWNLOAD_PATH = "/api/v1/ckit/transport/h1/download";

/** The type of request bodies. Elysia reads any `application/x…`, and so ckit's type, as a form. */
export const BODY_TYPE = "application/vnd.ckit";

/** The number of a connection's response, from 0. */
export const SEQUENCE_HEADER = "x-ck-response";
/** The unguessable id of a connection, which the acceptor chooses. */
export const ID_HEADER = "x-ck-connection";
/** The position of an upload's first byte, so that a failed upload can be repeated. */
export const OFFSET_HEADER = "x-ck-offset";
/** Asks for a `PROGRESS` record as soon as the upload's first bytes are read. */
export const PROBE_HEADER = "x-ck-probe";
/** The milliseconds for which the acceptor's server lets a slow connection keep one upload open. */
export const HOLD_HEADER = "x-ck-hold";

/** The status of an upload whose connection has ended. */
export const GONE = 410;
/** The status of a request whose body the application has consumed. */
export const BODY_CONSUMED = 422;

/** The longest upload, within the common body limit of a megabyte. */
export const MAX_UPLOAD_BYTES = 1_000_000;
/** This lasts until a slow member has a longer lease, and is well within Bun's idle timeout. */
export const SHORT_HOLD_MS = 4_000;
/** Deno's server has no timeout, and on slow turns takes five of them for the next upload. */
export const LONG_HOLD_MS = 240_000;
/** The unread data that each end accepts. Bun's server has no back-pressure of its own. */
export const WINDOW_BYTES: number = 1024 * 1024;
/** Credit keeps less than this in a response's queue, even in records of one byte. */
export const MAX_QUEUED_BYTES: number = 8 * WINDOW_BYTES;
/** The acceptor sends a byte this often, well within Bun's default idle timeout of 10 s. */
export const HEARTBEAT_MS = 3_000;
