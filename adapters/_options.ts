/**
 * The options that the adapters on the store share.
 *
 * @module
 */
import { checkHost } from "../cluster/member/handles/host_resolver.ts";
import type { ReadOptions, StoreOptions } from "../cluster/mod.ts";
import { misuse } from "../kit/pure/options.ts";
import type { AdapterHost } from "./_host.ts";
import { assertOptions, assertRange } from "../kit/pure/arguments.ts";

/** Options of every adapter on the store. */
export interface AdapterOptions extends Pick<StoreOptions, "evict" | "maxBytes" | "persist"> {
  /** The name of the store that holds the entries. Adapters with the same name share them, and throw a `TypeError` if they disagree on `evict`. */
  readonly name?: string;
  /**
   * How long a call may wait, also for a pending join, in ms. It then fails with the `ClusterError`
   * `timeout`. The store itself gives up after 30 s. On a member that has been without a majority
   * for longer than a failover, calls fail with `noMajority` after about 100 ms. With `evict: "lru"`
   * they also fail at once when a start or a pending join has lasted 10 s. On a client, the client's
   * own `timeoutMs` applies as well.
   *
   * @default {30_000}
   */
  readonly timeoutMs?: number;
}

/** Options of the adapters that serve as caches. With `evict: "lru"`, a failed write is only logged. */
export interface CacheOptions extends AdapterOptions, Pick<ReadOptions, "from"> {}

export const ADAPTER_OPTIONS: readonly string[] = [
  "name",
  "evict",
  "maxBytes",
  "persist",
  "timeoutMs",
];

/** @throws {TypeError | RangeError} When `cluster` or an option is invalid. */
export function checkArguments(
  action: string,
  cluster: AdapterHost,
  options: CacheOptions,
  ownOptions: readonly string[] = [],
): void {
  checkHost(cluster, action);
  assertOptions(action, options, [...ADAPTER_OPTIONS, ...ownOptions]);
  const { from = "leader", timeoutMs } = options;
  if (from !== "leader" && from !== "nearest") {
    throw new TypeError(misuse(action, "'from' must be leader or nearest", from));
  }
  if (timeoutMs !== undefined) checkDuration(action, "timeoutMs", timeoutMs);
}

/** @throws {RangeError} Unless the option is a number above 0. */
export function checkDuration(action: string, option: string, value: unknown): void {
  assertRange(action, option, value, { type: "number", above: 0 });
}
