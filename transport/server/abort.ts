/**
 * Aborts the signal of a request whose client is still connected. No runtime has an API for that.
 *
 * @module
 */

/** The reason that Deno and Bun give on a disconnect is an `AbortError` too. */
export function disconnected(): DOMException {
  return new DOMException("The connection was closed.", "AbortError");
}

/** Tells the listeners of a signal whose controller is private. `AbortSignal.any()` does not notice it. */
export function dispatchAbort(signal: AbortSignal, reason: unknown): void {
  if (signal.aborted) return;
  Object.defineProperties(signal, { aborted: { value: true }, reason: { value: reason } });
  signal.dispatchEvent(new Event("abort"));
}
