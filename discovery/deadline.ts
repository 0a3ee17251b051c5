/**
 * The deadline of a call to a source of peers.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../kit/clock.ts";
import { guardedAbortController } from "../kit/guard.ts";

/** How long a node or a member waits for its discovery. */
export const DISCOVERY_TIMEOUT_MS = 10_000;

/** Options of {@link withDeadline}. */
export interface DeadlineOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Takes the error of an abort listener that the source has added. */
  readonly onListenerError: (error: unknown) => void;
}

/** Calls a source with a signal that aborts at the deadline. It rejects then, even if the source goes on. */
export async function withDeadline<T>(
  call: (signal: AbortSignal) => Promise<T>,
  { clock, timeoutMs, signal, onListenerError }: DeadlineOptions,
): Promise<T> {
  signal?.throwIfAborted();
  const own = guardedAbortController(onListenerError);
  const abort = (): void => own.abort(signal!.reason);
  const cancel = clock.setTimer(
    timeoutMs,
    () => own.abort(new Error(`No answer within ${timeoutMs} ms`)),
  );
  signal?.addEventListener("abort", abort);
  try {
    const response = Promise.resolve(call(own.signal));
    response.catch(() => {}); // the source may have aborted the call itself
    return await abortable(response, own.signal);
  } finally {
    cancel();
    signal?.removeEventListener("abort", abort);
  }
}
