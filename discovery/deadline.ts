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

/** The share of a call's remaining time that each of its concurrent parts may take. */
const PART_SHARE = 0.8;

/** The calls of {@link withDeadline}, by the signal that they pass on. */
const calls = new WeakMap<AbortSignal, DeadlineOptions & { readonly dueMs: number }>();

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
  options: DeadlineOptions,
): Promise<T> {
  const { clock, timeoutMs, signal, onListenerError } = options;
  signal?.throwIfAborted();
  const own = guardedAbortController(onListenerError);
  const abort = (): void => own.abort(signal!.reason);
  const cancel = clock.setTimer(
    timeoutMs,
    () => own.abort(new Error(`No answer within ${timeoutMs} ms`)),
  );
  signal?.addEventListener("abort", abort);
  calls.set(own.signal, { ...options, dueMs: clock.now() + timeoutMs });
  try {
    const response = Promise.resolve(call(own.signal));
    response.catch(() => {}); // the source may have aborted the call itself
    return await abortable(response, own.signal);
  } finally {
    cancel();
    signal?.removeEventListener("abort", abort);
  }
}

/**
 * The deadline of one of several concurrent parts of a call, if that call has a deadline. It is the
 * earlier one at any depth, so that a silent part does not cost the results of the others.
 */
export function partDeadlineOf(signal: AbortSignal | undefined): DeadlineOptions | undefined {
  const call = signal && calls.get(signal);
  if (call === undefined) return undefined;
  const timeoutMs = Math.max(0, Math.round(PART_SHARE * (call.dueMs - call.clock.now())));
  return { ...call, timeoutMs, signal };
}
