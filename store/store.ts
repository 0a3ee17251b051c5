/**
 * The handle of a store. It checks arguments, encodes values and turns methods into operations.
 *
 * A write then goes through `client/client.ts` to the partition's leader, whose
 * `server/partition_leader.ts` drives `core/leader.ts`; followers apply it in `core/replica.ts`.
 *
 * @module
 */
import { upgradePending } from "../coordination/protocol.ts";
import { captureContext } from "../kit/context.ts";
import { assertKnown } from "../kit/pure/options.ts";
import {
  AWAIT_PENDING_WRITES,
  checkedTtlMs,
  checkKey,
  checkName,
  IF_EXISTS,
  invalid,
  warnOfUnknown,
  warnOnce,
} from "./client/arguments.ts";
import type { ResultHandler, Served } from "./client/call.ts";
import { restoring } from "./client/failures.ts";
import { SingleFlight } from "./client/get_or_set.ts";
import type { StoreContext, StoreHost } from "./client/member.ts";
import { declarePolicy } from "./client/policy.ts";
import { clearEntries, listEntries, localEntries } from "./client/scans.ts";
import { namedRequest } from "./core/deduplication.ts";
import { storeNamespace } from "./core/keys.ts";
import {
  ABSENT,
  AWAIT_COMMIT,
  type Done,
  type Operation,
  operation,
  type Value,
} from "./core/operation.ts";
import type { StoreCounters } from "./stats.ts";
import type { ReadOptions, Store, StoreEntry, StoreOptions, WriteOptions } from "./types.ts";
import { decodeValue, encodeValue, MAX_VALUE_LENGTH } from "./values.ts";

/** How long an update's turn lasts. It doubles whenever that was too short. */
const RESERVATION_MS = 200;
const NO_OPTIONS = Object.freeze({});
const READ_OPTIONS = ["from", "signal"];
const WRITE_OPTIONS = ["ttlMs", "id", "confirm", "signal"];
const PREFIX_OPTIONS = ["prefix", "signal"];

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

const ignore = (): void => {};
const isTrue = (result: Served): boolean => (result as Done).result === "true";
const decode = <V>(text: string | null | undefined) =>
  typeof text === "string" ? decodeValue(text) as V : undefined;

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
  checkName("its name", name);
  if (name.includes("\0")) invalid("its name must not contain NUL", name);
  const namespace = storeNamespace(name);
  const defaultTtlMs = checkedTtlMs(options?.ttlMs ?? Infinity);
  if (options !== undefined && options !== null) configure(name, options, host);
  /** Set by `enter`. */
  let counters: StoreCounters;
  let counted: StoreContext | undefined;

  /** @param method Given for a method that needs protocol 2. */
  function enter(options: unknown, known: readonly string[], method?: string): StoreContext {
    const context = host.running(known === WRITE_OPTIONS ? "write" : "read");
    if (context !== counted) counters = (counted = context).data.stats.of(name);
    if (context.state.restore !== undefined) {
      const error = restoring("use a store");
      const stats = known === WRITE_OPTIONS ? counters.writes : counters.reads;
      stats.count++;
      stats.addFailure(error);
      throw error;
    }
    if (options !== NO_OPTIONS) warnOfUnknown(context, options, known);
    if (method !== undefined && context.data.level < 2) {
      throw upgradePending(context.state, `call ${method}()`);
    }
    return context;
  }

  function ttlOf(context: StoreContext, ttlMs: number | undefined): number {
    if (context.data.level >= 2) return ttlMs === undefined ? defaultTtlMs : checkedTtlMs(ttlMs);
    if (ttlMs !== undefined || defaultTtlMs > 0) {
      warnOnce(
        context,
        `ttlMs is ignored. ${upgradePending(context.state, "expire entries").message}`,
      );
    }
    return 0;
  }

  function encode(context: StoreContext, value: unknown): string | null {
    return value === undefined ? null : encodeValue(value, context, MAX_VALUE_LENGTH);
  }

  function countHit(result: Served): Value {
    if ((result as Value).text !== null) counters.hits++;
    return result as Value;
  }

  function read(
    context: StoreContext,
    key: string,
    options: ReadOptions & { readonly [AWAIT_PENDING_WRITES]?: boolean },
  ): Value | Promise<Value> {
    const { from = "leader", signal } = options;
    if (from !== "leader" && from !== "nearest") invalid("'from' must be leader or nearest", from);
    checkKey(key);
    const { requests } = context;
    const [partition, fullKey] = [host.partition(key), namespace + key];
    const stats = counters.reads;
    stats.count++;
    if (from === "nearest" && !requests.hasPendingWrites(partition, fullKey)) {
      signal?.throwIfAborted();
      const value = readReplica(context, partition, fullKey);
      if (value !== undefined) return countHit(value);
    }
    const readLocally = from === "nearest"
      ? () => readReplica(context, partition, fullKey)
      : undefined;
    const get = operation("get", fullKey, null, options[AWAIT_PENDING_WRITES] ? AWAIT_COMMIT : 0);
    return host.waiting(
      requests.run(partition, get, { signal, stats, isOrdered: true, readLocally }, countHit),
    );
  }

  function readReplica(
    context: StoreContext,
    partition: number,
    fullKey: string,
  ): Value | undefined {
    const { requests, data } = context;
    const replica = requests.ownWrites.readable(partition);
    if (replica === undefined) return undefined;
    const value = replica.entries.get(fullKey);
    if (value !== ABSENT && data.replicas.usage.isEvictable(namespace)) {
      data.evictor.noteRead(partition, fullKey);
    }
    const isExpired = value.expiresAtMs < Infinity && value.expiresAtMs <= context.wallMs();
    return isExpired ? ABSENT : value;
  }

  /** Not `async`: a write has one promise. */
  function write<T>(
    type: Operation["type"],
    key: string,
    value: unknown,
    options: WriteOptions,
    handle: ResultHandler<T>,
    argument = 0,
  ): Promise<T> {
    try {
      const isReleased = type === "set" || type === "reserve";
      const context = enter(options, WRITE_OPTIONS, isReleased ? undefined : type);
      const { id, confirm = "all", ttlMs, signal } = options;
      if (id !== undefined) checkName("'id'", id);
      if (confirm !== "all" && confirm !== "leader") {
        invalid("'confirm' must be all or leader", confirm);
      }
      checkKey(key);
      const fullKey = namespace + key;
      const request = id === undefined
        ? undefined
        : namedRequest(fullKey, id, ...isReleased ? [] : [type]);
      const first = operation(
        type,
        fullKey,
        encode(context, value),
        argument,
        ttlOf(context, ttlMs),
        confirm === "leader",
      );
      const stats = counters.writes;
      stats.count++;
      const settings = { signal, request, stats, isOrdered: true };
      return host.waiting(context.requests.run(host.partition(key), first, settings, handle));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  const rejectUndefined = () =>
    new Promise<never>(() => invalid("a value must not be undefined: use delete()", undefined));

  return Object.freeze<Store<V>>({
    async get(key, options = NO_OPTIONS) {
      return decode<V>((await read(enter(options, READ_OPTIONS), key, options)).text);
    },
    async entry(key, options = NO_OPTIONS) {
      const { text, expiresAtMs } = await read(enter(options, READ_OPTIONS), key, options);
      return text === null ? undefined : entryOf(decode<V>(text)!, expiresAtMs);
    },
    set: (key, value, options: WriteOptions & { readonly [IF_EXISTS]?: boolean } = NO_OPTIONS) =>
      value === undefined
        ? rejectUndefined()
        : write(options?.[IF_EXISTS] ? "replace" : "set", key, value, options, ignore),
    add: (key, value, options = NO_OPTIONS) =>
      value === undefined ? rejectUndefined() : write("add", key, value, options, isTrue),
    delete: (key, options = NO_OPTIONS) => write("set", key, undefined, options, ignore),
    take: (key, options = NO_OPTIONS) =>
      write("take", key, undefined, options, (result) => decode<V>((result as Done).result)),
    touch: (key, options = NO_OPTIONS) => write("touch", key, undefined, options, isTrue),
    async increment(key, amount = 1, options = NO_OPTIONS) {
      if (!Number.isFinite(amount)) invalid("'amount' must be a finite number", amount);
      const result = await write(
        "increment",
        key,
        undefined,
        options,
        (served) => (served as Done).result,
        amount,
      );
      if (typeof result === "string") return entryOf(...JSON.parse(result) as [number, number?]);
      throw new TypeError(
        `Cannot increment ${
          JSON.stringify(key)
        } as its value is not a number, or the sum is beyond ±${Number.MAX_SAFE_INTEGER}`,
      );
    },
    async update(key, change, options = NO_OPTIONS) {
      if (typeof change !== "function") invalid("'change' must be a function", change);
      const context = host.running("write");
      const inCallerContext = captureContext();
      let reservationMs = context.data.level < 2 ? 0 : RESERVATION_MS;
      return await write("reserve", key, undefined, options, (result, call) => {
        const sent = call.operation;
        if (result.type === "done") {
          return decode<V>(result.result === undefined ? sent.text : result.result);
        }
        if (sent.type === "swap" && reservationMs > 0) {
          reservationMs = Math.min(2 * reservationMs, context.local.leaseMs);
          return void (call.operation = {
            ...sent,
            type: "reserve",
            text: null,
            argument: reservationMs,
          });
        }
        const { text: old, position } = result as Value;
        const text = inCallerContext(() => encode(context, change(decode<V>(old))));
        call.operation = { ...sent, type: "swap", text, argument: position };
      }, reservationMs);
    },
    async getOrSet(key, compute, options = NO_OPTIONS) {
      if (typeof compute !== "function") invalid("'compute' must be a function", compute);
      const context = enter(options, ["ttlMs", ...READ_OPTIONS], "getOrSet");
      const ttlMs = ttlOf(context, options.ttlMs);
      const { text } = await read(context, key, options);
      if (text !== null) return decode<V>(text)!;
      const loading = context.service(
        "store flights",
        () => new SingleFlight(context, host.waiting),
      ).load({
        partition: host.partition(key),
        key: namespace + key,
        ttlMs,
        signal: options.signal,
        compute,
      });
      return await loading as V;
    },
    async *list(options = NO_OPTIONS) {
      const prefix = prefixOf(options, "list");
      for await (const entries of listEntries(host, prefix, options.signal)) {
        for (const [key, text] of entries) {
          options.signal?.throwIfAborted();
          yield [key.slice(namespace.length), decode<V>(text)!];
        }
      }
    },
    async clear(options = NO_OPTIONS) {
      return await clearEntries(host, prefixOf(options, "clear"), options.signal);
    },
    async *entries(options = NO_OPTIONS) {
      enter(options, ["led", "signal"]);
      for await (
        const [key, text] of localEntries(host, namespace, Boolean(options.led), options.signal)
      ) {
        yield [key.slice(namespace.length), decode<V>(text)!];
      }
    },
  });

  /** Strict, unlike other options: a misspelt prefix would clear the whole store. */
  function prefixOf(options: { readonly prefix?: string }, method: string): string {
    if (typeof options !== "object" || options === null) {
      invalid(`${method}() takes options, as in { prefix }`, options);
    }
    assertKnown(`${method} a store`, options, PREFIX_OPTIONS);
    enter(NO_OPTIONS, PREFIX_OPTIONS, method);
    const { prefix = "" } = options;
    checkKey(prefix);
    return namespace + prefix;
  }
}

function configure(name: string, options: StoreOptions, host: StoreHost): void {
  const { evict, maxBytes } = options;
  if (evict !== undefined && evict !== "lru" && evict !== "none") {
    invalid("'evict' must be lru or none", evict);
  }
  if (maxBytes !== undefined && !(typeof maxBytes === "number" && maxBytes >= 1)) {
    invalid("'maxBytes' must be a number of at least 1", maxBytes, RangeError);
  }
  host.onStart((context) => {
    warnOfUnknown(context, options, ["ttlMs", "evict", "maxBytes"]);
    if (evict === undefined && maxBytes === undefined) return;
    const isLimited = maxBytes !== undefined && maxBytes <= Number.MAX_SAFE_INTEGER;
    declarePolicy(context, {
      name,
      evict: evict === "lru",
      ...(isLimited && { maxBytes: Math.floor(maxBytes) }),
    });
  });
}
