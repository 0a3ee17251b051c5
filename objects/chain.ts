/**
 * Calls that handlers make carry the age of the request that began them all. A partition that is leaving still answers the older ones: else
 * a handler would wait for the next owner, which waits for the handler.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";

/** A handler, as the calls that it makes see it. */
export interface Chain {
  /** When the first request began, on the clock of this member; `undefined` once the handler has ended. */
  beganMs: number | undefined;
}

/** The handler that the running code belongs to. */
export const chains: AsyncLocalStorage<Chain> = new AsyncLocalStorage();
