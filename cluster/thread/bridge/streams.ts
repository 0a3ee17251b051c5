/**
 * Async iterables across threads. The producer calls back with each item, and so never runs ahead.
 *
 * @module
 */

/** Resolves to whether the consumer wants another item. */
export type Emit<T> = (item: T) => Promise<boolean>;

/** Stops the producer of an iterator that was dropped midway. */
const abandoned = new FinalizationRegistry<Exchange<unknown>>(({ wantsMore }) =>
  wantsMore?.(false)
);

interface Exchange<T> {
  next: PromiseWithResolvers<IteratorResult<T, undefined>>;
  wantsMore?: (more: boolean) => void;
}

/** The producer's side. */
export async function emitAll<T>(
  items: AsyncIterable<T> | Iterable<T>,
  emit: Emit<T>,
): Promise<void> {
  for await (const item of items) if (!await emit(item)) return;
}

/** The consumer's side. The first `next()` starts the producer. */
export function emitted<T>(produce: (emit: Emit<T>) => Promise<unknown>): AsyncGenerator<T> {
  const exchange: Exchange<T> = { next: Promise.withResolvers() };
  const items = consume(produce, exchange);
  abandoned.register(items, exchange as Exchange<unknown>);
  return items;
}

async function* consume<T>(
  produce: (emit: Emit<T>) => Promise<unknown>,
  exchange: Exchange<T>,
): AsyncGenerator<T> {
  let next = exchange.next.promise;
  produce((value) => {
    exchange.next.resolve({ done: false, value });
    exchange.next = Promise.withResolvers();
    exchange.next.promise.catch(() => {});
    return new Promise((resolve) => exchange.wantsMore = resolve);
  }).then(
    () => exchange.next.resolve({ done: true, value: undefined }),
    (error) => exchange.next.reject(error),
  );
  try {
    for (let item; !(item = await next).done; exchange.wantsMore!(true)) {
      next = exchange.next.promise;
      yield item.value;
    }
  } finally {
    exchange.wantsMore?.(false);
  }
}
