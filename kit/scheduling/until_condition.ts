import { StoppedError } from "../stopped_error.ts";
import type { Watchers } from "../watch.ts";

/**
 * Resolves once a condition holds, checking after each change. @throws The reason of `signal`, or
 * {@link StoppedError}.
 */
export function until(
  watchers: Watchers,
  holds: () => boolean,
  action: string,
  signal?: AbortSignal,
  stopped: (action: string) => Error = (action) => new StoppedError(action),
): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = (act: () => void) => {
      unsubscribe();
      signal?.removeEventListener("abort", abort);
      act();
    };
    const abort = () => settle(() => reject(signal!.reason));
    const look = () => {
      if (holds()) settle(resolve);
    };
    let unsubscribe = () => {};
    unsubscribe = watchers.subscribe(
      look,
      () => settle(() => reject(stopped(action))),
    );
    signal?.addEventListener("abort", abort, { once: true });
    if (signal?.aborted) abort();
    else look();
  });
}
