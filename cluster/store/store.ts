/**
 * The handle of a store. `caller/store_calls.ts` checks and encodes its calls, and
 * `caller/endpoint.ts` turns them into operations.
 *
 * A write then goes through `caller/store_caller.ts` to the partition's leader, whose
 * `server/partition_leader.ts` drives `core/leader/leader.ts`; followers apply it in `core/replica/replica.ts`.
 *
 * @module
 */
import { checkOptions, checkPolicy, HIT_LIMIT, IF_EXISTS, invalid } from "./caller/arguments.ts";
import type { Caller } from "../coordination/engine.ts";
import type { StoreHost } from "./caller/member.ts";
import type { DeclaredPolicy } from "./caller/declarations.ts";
import { policyHandleOf } from "./caller/policy_handle.ts";
import type { Listing } from "./caller/prefix_calls.ts";
import { decode, NO_OPTIONS, READ_OPTIONS, StoreCalls } from "./caller/store_calls.ts";
import { assertNoExtra } from "./selectors.ts";
import type { Store, StoreEntry, StoreOptions, WriteOptions } from "./types.ts";
import { STORES } from "./caller/endpoint.ts";

/** The position of each method's options, for calls that wait for the member's start. */
export const STORE_METHODS = {
  get: 1,
  entry: 1,
  set: 2,
  add: 2,
  delete: 1,
  take: 1,
  touch: 1,
  increment: 2,
  update: 2,
  getOrSet: 2,
  clear: 0,
  list: "scan",
  entries: "scan",
} as const;

const rejectUndefined = () =>
  new Promise<never>(() => invalid("a value must not be undefined: use delete()", undefined));

function entryOf<V>(value: V, expiresAtMs: number = Infinity): StoreEntry<V> {
  return Object.freeze({
    value,
    expiresAt: expiresAtMs === Infinity ? undefined : new Date(expiresAtMs),
  });
}

/** Creates the handle of a store. @throws {TypeError | RangeError} When its name or an option is invalid. */
export function storeOf<V>(
  name: string,
  options: StoreOptions | undefined,
  host: StoreHost,
): Store<V> {
  const calls = new StoreCalls(name, options ?? NO_OPTIONS, host);
  const store = sharedMethodsOf<V>(calls, name, options, host);
  return Object.freeze({ ...store, ...replicaMethodsOf<V>(calls, host) });
}

/** As {@link storeOf}, for a client. */
export function clientStoreOf<V>(
  name: string,
  options: StoreOptions | undefined,
  host: StoreHost<Caller>,
): Omit<Store<V>, "entries"> {
  const calls = new StoreCalls(name, options ?? NO_OPTIONS, host);
  return sharedMethodsOf(calls, name, options, host);
}

function sharedMethodsOf<V>(
  calls: StoreCalls,
  name: string,
  options: StoreOptions | undefined,
  host: StoreHost<Caller>,
): Omit<Store<V>, "entries"> {
  const { namespace } = calls;
  calls.policy = policyHandleOf(host, STORES, name, policyOf(options ?? undefined));
  const methods: Omit<Store<V>, "entries"> = {
    async get(key, options = NO_OPTIONS) {
      calls.enter(options, READ_OPTIONS);
      const read = calls.read(key, options);
      return calls.decodeRead<V>(key, ("text" in read ? read : await read).text);
    },
    async entry(key, options = NO_OPTIONS) {
      calls.enter(options, READ_OPTIONS);
      const read = calls.read(key, options);
      const { text, expiresAtMs } = "text" in read ? read : await read;
      return text === null ? undefined : entryOf(calls.decodeRead<V>(key, text)!, expiresAtMs);
    },
    set: (key, value, options: WriteOptions & { readonly [IF_EXISTS]?: boolean } = NO_OPTIONS) =>
      value === undefined
        ? rejectUndefined()
        : calls.write(options?.[IF_EXISTS] ? "replace" : "set", key, value, options),
    add: (key, value, options = NO_OPTIONS) =>
      value === undefined ? rejectUndefined() : calls.write("add", key, value, options),
    delete: (key, options = NO_OPTIONS) => calls.write("set", key, undefined, options),
    take: (key, options = NO_OPTIONS) =>
      calls.write("take", key, undefined, options).then(decode<V>),
    touch: (key, options = NO_OPTIONS) => calls.write("touch", key, undefined, options),
    async increment(
      key,
      amount = 1,
      options: WriteOptions & { readonly [HIT_LIMIT]?: number } = NO_OPTIONS,
    ) {
      if (!Number.isFinite(amount)) invalid("'amount' must be a finite number", amount);
      const result = await calls.write("increment", key, options?.[HIT_LIMIT], options, amount);
      if (typeof result === "string") return entryOf(...JSON.parse(result) as [number, number?]);
      throw new TypeError(
        `Cannot increment ${
          JSON.stringify(key)
        } as its value is not a number, or the sum is beyond ±${Number.MAX_SAFE_INTEGER}`,
      );
    },
    update: (key, change, options = NO_OPTIONS) => calls.update(key, change, options),
    getOrSet: (key, compute, options = NO_OPTIONS) => calls.getOrSet(key, compute, options),
    async *list(options = NO_OPTIONS) {
      const prefix = calls.prefixOf(options, "list");
      const { signal } = options;
      let remaining: Listing["remaining"] | undefined;
      while (remaining?.length !== 0) {
        const listing: Listing = await calls.list(prefix, remaining, signal);
        for (const [key, text] of listing.entries) {
          signal?.throwIfAborted();
          yield [key.slice(namespace.length), decode<V>(text)!];
        }
        remaining = listing.remaining;
        host.running("read");
      }
    },
    async clear(options = NO_OPTIONS, ...extra: unknown[]) {
      assertNoExtra("clear a store", extra, "clear({ prefix })");
      const prefix = calls.prefixOf(options, "clear");
      const { signal } = options;
      return await calls.deliver(calls.stores.clear(prefix, { signal }), signal);
    },
  };
  return calls.timeout?.wrap(methods, STORE_METHODS) ?? methods;
}

function replicaMethodsOf<V>(calls: StoreCalls, host: StoreHost): Pick<Store<V>, "entries"> {
  const { namespace } = calls;
  return {
    async *entries(options = NO_OPTIONS) {
      calls.enterScan(options, ["led", "signal"]);
      const entries = calls.stores.entries(namespace, Boolean(options.led), {
        signal: options.signal,
      });
      for await (const [key, text] of calls.scan(entries, options.signal)) {
        const name = key.slice(namespace.length);
        // The leadership may have moved while the entry waited for this thread.
        if (
          options.led &&
          host.running("read").leaderships.epochOf(host.partition(name)) === undefined
        ) continue;
        yield [name, decode<V>(text)!];
      }
    },
  };
}

/** `undefined`: the options name no part of a policy. */
function policyOf(
  options: StoreOptions | undefined,
): DeclaredPolicy | undefined {
  if (options === undefined) return undefined;
  checkOptions(options, ["ttlMs", "evict", "maxBytes", "persist", "timeoutMs"]);
  const { evict, maxBytes, persist } = options;
  checkPolicy(options);
  return (evict ?? maxBytes ?? persist) === undefined ? undefined : { evict, maxBytes, persist };
}
