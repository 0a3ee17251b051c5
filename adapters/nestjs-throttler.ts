/**
 * A storage for `@nestjs/throttler`: fixed windows, counted by each key's leader.
 *
 * @module
 */
import { assertRange } from "../kit/pure/arguments.ts";
import { CounterOptions, type LimiterOptions } from "./_counters.ts";
import { storeKey } from "./_entries.ts";
import type { AdapterHost } from "./_host.ts";
import { checkArguments } from "./_options.ts";
import { StoreCalls } from "./_store_calls.ts";

export type { AdapterHost, LimiterOptions };
export type { AdapterOptions } from "./_options.ts";

/**
 * A count from here on marks a blocked client, and expires with the block. One entry for both makes
 * a request one write, and starts a new window when the block ends.
 */
const BLOCKED = 2 ** 50;

/** A client's state after a request. */
export interface ThrottlerRecord {
  /** Requests in this window on all members; one more than the limit while the client is blocked. */
  readonly totalHits: number;
  /** Until the count starts again, in seconds. */
  readonly timeToExpire: number;
  /** Whether the request must be refused. */
  readonly isBlocked: boolean;
  /** Until the block ends, in seconds; 0 without one. */
  readonly timeToBlockExpire: number;
}

/** The storage contract of `@nestjs/throttler` 6. */
export interface ThrottlerStorage {
  /**
   * Counts a request. The first one starts the window, and the first over the limit starts the block.
   *
   * @param blockMs With 0, a client is blocked for the rest of its window.
   */
  increment(
    key: string,
    windowMs: number,
    limit: number,
    blockMs: number,
    throttlerName: string,
  ): Promise<ThrottlerRecord>;
}

/**
 * Creates the `storage` of a `ThrottlerModule`, which serves all its throttlers. The counters are in
 * the store `nestjs-throttler` unless `name` says otherwise, and are not persisted in PostgreSQL
 * unless `persist` is `true`.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { throttlerStorage } from "@ck/cluster/adapters/nestjs-throttler";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const storage = throttlerStorage(cluster); // for ThrottlerModule.forRoot({ throttlers, storage })
 * const request = () => storage.increment("ada", 60_000, 1, 60_000, "default");
 * assertEquals([(await request()).isBlocked, (await request()).isBlocked], [false, true]);
 * ```
 *
 * @param cluster A member, a client, a promise or a function: see {@link AdapterHost}.
 * @throws {TypeError | RangeError} When an argument is invalid.
 */
export function throttlerStorage(
  cluster: AdapterHost,
  options: LimiterOptions = {},
): ThrottlerStorage {
  const action = "create a storage for @nestjs/throttler";
  checkArguments(action, cluster, options, ["confirm"]);
  const callOptions = new CounterOptions(action, options);
  const calls = new StoreCalls<number>(cluster, action, () => "nestjs-throttler", {
    ...options,
    persist: options.persist ?? false,
  });

  return Object.freeze<ThrottlerStorage>({
    async increment(key, windowMs, limit, blockMs, throttlerName) {
      assertRange("throttle a request", "ttl", windowMs, { type: "finite number", min: 0 });
      // As in Nest's own storage, a request leaves an empty window at once.
      if (windowMs === 0) return recordOf(1, limit, 0);
      const stored = storeKey(`${throttlerName}:${key}`);
      return await calls.run(async (store, signal) => {
        const hit = callOptions.increment(windowMs, limit, signal);
        const { value, expiresAt } = await store.increment(stored, 1, hit);
        // Any request that finds the block missing starts it, since the first one's member may crash.
        if (value > limit && value < BLOCKED && blockMs > 0) {
          await store.set(stored, BLOCKED, { ttlMs: blockMs, signal });
          return recordOf(value, limit, blockMs);
        }
        // A block of `Infinity` has no expiry.
        return recordOf(value, limit, (expiresAt?.getTime() ?? Infinity) - calls.wallMs());
      });
    },
  });
}

function recordOf(hits: number, limit: number, remainingMs: number): ThrottlerRecord {
  const isBlocked = hits > limit;
  const seconds = Math.max(0, Math.ceil(remainingMs / 1_000));
  return {
    totalHits: Math.min(hits, limit + 1),
    timeToExpire: seconds,
    isBlocked,
    timeToBlockExpire: isBlocked ? seconds : 0,
  };
}
