/**
 * Staggered attempts, so that a slow one does not delay the others.
 *
 * @module
 */
import { timeout } from "../kit/scheduling/system_timeouts.ts";

/** The delay before the next attempt starts in parallel, as RFC 8305 §5 recommends. */
const headStartMs = 250;

/**
 * Returns the first result of staggered attempts. The next attempt starts when the previous one
 * returns `undefined` or is slow. Rejects as soon as any attempt does.
 */
export async function staggered<T, R>(
  items: Iterable<T>,
  attempt: (item: T) => Promise<R | undefined>,
): Promise<R | undefined> {
  const { promise: success, resolve: succeed } = Promise.withResolvers<void>();
  let found: R | undefined;
  const running: Promise<void>[] = [];
  for (const item of items) {
    const ended = attempt(item).then((result) => {
      if (result === undefined) return;
      found ??= result;
      succeed();
    });
    running.push(ended);
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const timer = timeout(headStartMs, resolve);
    await Promise.race([success, ended, late]).finally(() => clearTimeout(timer));
    if (found !== undefined) return found;
  }
  await Promise.race([success, Promise.all(running)]);
  return found;
}
