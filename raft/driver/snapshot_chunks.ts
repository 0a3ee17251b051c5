/**
 * Reads what a state machine's `snapshot()` has returned.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { viewedBytes } from "./viewed_bytes.ts";

/** Long enough for a first chunk that copies a large database. Commands may wait meanwhile. */
export const MAX_CHUNK_WAIT_MS = 300_000;

/**
 * Passes each chunk's bytes to `write`.
 *
 * @throws {TypeError} When `chunks` is no iterable of views.
 * @throws {Error} When neither the iterable nor `write` makes progress.
 */
export async function copyChunks(
  chunks: unknown,
  write: (bytes: Uint8Array) => Promise<void>,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  const stalled = Promise.withResolvers<never>();
  let [progressMs, hasEnded, cancel] = [clock.now(), false, (): void => {}];
  const check = (): void => {
    const leftMs = progressMs + MAX_CHUNK_WAIT_MS - clock.now();
    if (leftMs > 0) return void (cancel = clock.setTimer(leftMs, check));
    const cause = "'snapshot()' has yielded no chunk, or the store has taken none";
    stalled.reject(new Error(`${cause}, for ${MAX_CHUNK_WAIT_MS / 1_000} s`));
  };
  const abort = (): void => stalled.reject(signal.reason);
  const copy = async (): Promise<void> => {
    for await (const chunk of iterableOf(chunks)) {
      if (hasEnded) return;
      await write(viewedBytes(chunk, "each chunk of 'snapshot()' must be"));
      progressMs = clock.now();
    }
  };
  signal.throwIfAborted();
  signal.addEventListener("abort", abort);
  check();
  try {
    await Promise.race([copy(), stalled.promise]);
  } finally {
    hasEnded = true;
    cancel();
    signal.removeEventListener("abort", abort);
  }
}

function iterableOf(chunks: unknown): AsyncIterable<unknown> | Iterable<unknown> {
  const value = Object(chunks);
  const isIterable = Symbol.asyncIterator in value || Symbol.iterator in value;
  if (isIterable && typeof chunks === "object" && !ArrayBuffer.isView(chunks)) return value;
  throw new TypeError(
    "'snapshot()' must return an iterable of chunks, such as [bytes], and no promise",
  );
}
