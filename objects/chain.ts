/**
 * A call from a handler carries the age of the request that started its chain. A draining partition
 * still serves older chains: otherwise a handler would wait for the next owner, which waits for
 * that handler.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { processWide } from "../kit/process_wide.ts";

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
