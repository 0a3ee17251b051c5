/**
 * Reading and writing without a promise for each chunk.
 *
 * @module
 */
import type { Conn } from "../transport.ts";

/** The result of a write that has found room. A writer that gets this need not wait. */
export const WRITTEN: Promise<void> = /* @__PURE__ */ Promise.resolve();

/** Takes ownership of a chunk, in the turn of its arrival. It must not throw. */
export type Consumer = (chunk: Uint8Array) => void;

/** A connection that may accept a consumer. Every {@link Conn} is one, since it may ignore that. */
export interface ConsumableConn extends Conn {
  /**
   * {@link Conn.read}. While the read is pending, chunks may go to `consume` instead of ending it.
   * The caller must treat a chunk that is returned in the same way.
   */
  read(consume?: Consumer): Promise<Uint8Array | undefined>;
  /** See {@link afterSent}. Only a connection whose resolved writes may still be in its own buffer has it. */
  afterSent?(callback: () => void): void;
}

/** Calls back once the bytes of all resolved writes have reached a socket, and perhaps never if that fails. */
export function afterSent(conn: ConsumableConn | undefined, callback: () => void): void {
  if (conn?.afterSent === undefined) callback();
  else conn.afterSent(callback);
}
