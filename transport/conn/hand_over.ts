/**
 * Delivery of accepted connections to their handler.
 *
 * @module
 */
import type { Conn, TransportHandlers } from "../transport.ts";

/** Passes a connection to its handler. A throw or rejection resets only that connection. */
export function handOver(conn: Conn, handlers: TransportHandlers | undefined): void {
  try {
    const result: unknown = handlers?.connection(conn);
    if (result instanceof Promise) result.catch((error) => conn.abort(error));
  } catch (error) {
    conn.abort(error);
  }
}
