/**
 * How an accepted connection comes to its handler.
 *
 * @module
 */
import type { Conn, TransportHandlers } from "../transport.ts";

/** Hands a connection over. What the handler throws, at once or later, resets that connection and does nothing else. */
export function handOver(conn: Conn, handlers: TransportHandlers | undefined): void {
  try {
    const result: unknown = handlers?.connection(conn);
    if (result instanceof Promise) result.catch((error) => conn.abort(error));
  } catch (error) {
    conn.abort(error);
  }
}
