/**
 * A call from a handler carries the age of the request that started its chain. A partition that holds
 * new calls or drains still serves older chains: otherwise a handler would wait for the next owner,
 * which waits for that handler.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { processWide } from "../../../kit/process_wide.ts";

/** A request's age lacks its time in transit. Its receiver adds this much, so that no chain seems younger than it is. */
export const MAX_HOP_MS = 200;

/** The call chain of a running handler. */
export interface Chain {
  /** When the first request began, on the clock of this member; `undefined` once the handler has ended. */
  chainStartMs: number | undefined;
}

/** The chain of the running code. */
export const chains: AsyncLocalStorage<Chain> = processWide(
  "call-chains",
  () => new AsyncLocalStorage(),
);
