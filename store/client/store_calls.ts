import { hasFeature } from "../../coordination/core/features.ts";
import { upgradePending } from "../../coordination/protocol.ts";
import { captureContext } from "../../kit/context.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import {
  AWAIT_PENDING_WRITES,
  checkedTtlMs,
  checkKey,
  checkName,
  invalid,
  warnOfUnknown,
  warnOnce,
} from "./arguments.ts";
import type { ResultHandler, Served } from "./call.ts";
import { restoring } from "./failures.ts";
import { SingleFlight } from "./get_or_set.ts";
import type { StoreContext, StoreHost } from "./member.ts";
import { namedRequest } from "../core/deduplication.ts";
import { storeNamespace } from "../core/keys.ts";
import { ABSENT, AWAIT_COMMIT, type Operation, operation, type Value } from "../core/operation.ts";
import type { StoreCounters } from "../stats.ts";
import type { GetOrSetOptions, ReadOptions, WriteOptions } from "../types.ts";
import { decodeValue, encodeValue, MAX_VALUE_LENGTH } from "../values.ts";

/** How long an update's turn lasts. It doubles whenever that was too short. */
const RESERVATION_MS = 200;
export const NO_OPTIONS: Readonly<Record<never, never>> = Object.freeze({});
export const READ_OPTIONS: readonly string[] = ["from", "signal"];
const WRITE_OPTIONS = ["ttlMs", "id", "confirm", "signal"];
const PREFIX_OPTIONS = ["prefix", "signal"];

type InternalReadOptions = ReadOptions & { readonly [AWAIT_PENDING_WRITES]?: boolean };

/** Decodes a stored value; `undefined` if there is none. */
export const decode = <V>(text: string | null | undefined): V | undefined =>
  typeof text === "string" ? decodeValue(text) as V : undefined;

function encode(context: StoreContext, value: unknown): string | null {
  return value === undefined ? null : encodeValue(value, context, MAX_VALUE_LENGTH);
}

/** Validates the calls of one store's handle, and turns them into operations. */
export class StoreCalls {
  readonly namespace: string;
  readonly #name: string;
  readonly #host: StoreHost;
  readonly #defaultTtlMs: number;
  /** Set by `enter`. */
  #counters!: StoreCounters;
  #counted: StoreContext | undefined;

  constructor(name: string, ttlMs: number, host: StoreHost) {
    checkName("its name", name);
    if (name.includes("\0")) invalid("its name must not contain NUL", name);
    this.namespace = storeNamespace(name);
    this.#name = name;
    this.#host = host;
    this.#defaultTtlMs = checkedTtlMs(ttlMs);
  }

  /** @param method Given for a method that needs protocol 2. */
  enter(options: unknown, known: readonly string[], method?: string): StoreContext {
    const context = this.#host.running(known === WRITE_OPTIONS ? "write" : "read");
    if (context !== this.#counted) {
      this.#counters = (this.#counted = context).data.stats.of(this.#name);
    }
    if (context.state.restore !== undefined) {
      const error = restoring("use a store");
      const stats = known === WRITE_OPTIONS ? this.#counters.writes : this.#counters.reads;
      stats.count++;
      stats.addFailure(error);
      throw error;
    }
    if (options !== NO_OPTIONS) warnOfUnknown(context, options, known);
    if (method !== undefined && !hasFeature(context.data, "storeOperations")) {
      throw upgradePending(context.state, `call ${method}()`, "storeOperations");
    }
    return context;
  }

  #ttlOf(context: StoreContext, ttlMs: number | undefined): number {
    if (hasFeature(context.data, "expiry")) {
      return ttlMs === undefined ? this.#defaultTtlMs : checkedTtlMs(ttlMs);
    }
    if (ttlMs !== undefined || this.#defaultTtlMs > 0) {
      warnOnce(
        context,
        `ttlMs is ignored. ${upgradePending(context.state, "expire entries", "expiry").message}`,
      );
    }
    return 0;
  }

  readonly #countHit = (result: Served): Value => {
    if ((result as Value).text !== null) this.#counters.hits++;
    return result as Value;
  };

  read(context: StoreContext, key: string, options: InternalReadOptions): Value | Promise<Value> {
    const { from, signal } = options;
    if (from !== undefined && from !== "leader" && from !== "nearest") {
      invalid("'from' must be leader or nearest", from);
    }
    checkKey(key);
    const { requests } = context;
    const partition = this.#host.partition(key);
    const fullKey = this.namespace + key;
    const nowMs = context.clock.now();
    this.#counters.reads.count++;
    signal?.throwIfAborted();
    const value = from !== "leader" && !requests.hasPendingWrites(partition, fullKey)
      ? this.#readReplica(context, partition, fullKey, options, nowMs)
      : undefined;
    if (value === undefined) return this.#readInOrder(context, partition, fullKey, options, nowMs);
    this.#counters.localReads++;
    this.#countHit(value);
    const turn = requests.pacer.admit(nowMs);
    return turn === undefined ? value : this.#host.waiting(turn.then(() => value));
  }

  /** Reads after this member's writes of the key: locally if that is possible by then, or from the leader. */
  #readInOrder(
    context: StoreContext,
    partition: number,
    fullKey: string,
    options: InternalReadOptions,
    nowMs: number,
  ): Promise<Value> {
    const { requests, data, clock, local } = context;
    const { from, signal } = options;
    const counters = this.#counters;
    const isLed = data.assignments.leaderOf(partition)?.id === local.member;
    const readLocally = from === "leader" ? undefined : () => {
      const value = this.#readReplica(context, partition, fullKey, options, clock.now());
      if (value !== undefined && !isLed) counters.localReads++;
      return value;
    };
    const get = operation("get", fullKey, null, options[AWAIT_PENDING_WRITES] ? AWAIT_COMMIT : 0);
    const settings = { signal, stats: counters.reads, isOrdered: true, readLocally };
    const result = requests.run(partition, get, settings, this.#countHit);
    if (isLed) counters.localReads++;
    const turn = isLed ? requests.pacer.admit(nowMs) : undefined;
    return this.#host.waiting(turn === undefined ? result : result.finally(() => turn));
  }

  #readReplica(
    context: StoreContext,
    partition: number,
    fullKey: string,
    options: InternalReadOptions,
    nowMs: number,
  ): Value | undefined {
    const { requests, data } = context;
    const isNearest = options.from === "nearest";
    const value = isNearest
      ? requests.ownWrites.readable(partition)?.entries.get(fullKey)
      : data.localReads.get(partition, fullKey, nowMs);
    if (value === undefined) return undefined;
    if (value === ABSENT) return options[AWAIT_PENDING_WRITES] ? undefined : value;
    if (data.replicas.usage.isEvictable(this.namespace)) data.evictor.noteRead(partition, fullKey);
    const isExpired = isNearest && value.expiresAtMs < Infinity &&
      value.expiresAtMs <= context.wallMs();
    return isExpired ? ABSENT : value;
  }

  /** Not `async`: a write has one promise. */
  write<T>(
    type: Operation["type"],
    key: string,
    value: unknown,
    options: WriteOptions,
    handle: ResultHandler<T>,
    argument: number = 0,
  ): Promise<T> {
    try {
      const isReleased = type === "set" || type === "reserve";
      const context = this.enter(options, WRITE_OPTIONS, isReleased ? undefined : type);
      const { id, confirm = "all", ttlMs, signal } = options;
      if (id !== undefined) checkName("'id'", id);
      if (confirm !== "all" && confirm !== "leader") {
        invalid("'confirm' must be all or leader", confirm);
      }
      checkKey(key);
      const fullKey = this.namespace + key;
      const request = id === undefined
        ? undefined
        : namedRequest(fullKey, id, ...isReleased ? [] : [type]);
      const first = operation(
        type,
        fullKey,
        encode(context, value),
        argument,
        this.#ttlOf(context, ttlMs),
        confirm === "leader",
      );
      const stats = this.#counters.writes;
      stats.count++;
      const settings = { signal, request, stats, isOrdered: true };
      return this.#host.waiting(
        context.requests.run(this.#host.partition(key), first, settings, handle),
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async update<V>(
    key: string,
    change: (old: V | undefined) => V | undefined,
    options: WriteOptions,
  ): Promise<V | undefined> {
    if (typeof change !== "function") invalid("'change' must be a function", change);
    const context = this.#host.running("write");
    const inCallerContext = captureContext();
    let reservationMs = !hasFeature(context.data, "keyReservations") ? 0 : RESERVATION_MS;
    return await this.write("reserve", key, undefined, options, (result, call) => {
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
  }

  async getOrSet<V>(
    key: string,
    compute: () => V | PromiseLike<V>,
    options: GetOrSetOptions,
  ): Promise<V> {
    if (typeof compute !== "function") invalid("'compute' must be a function", compute);
    const context = this.enter(options, ["ttlMs", ...READ_OPTIONS], "getOrSet");
    const ttlMs = this.#ttlOf(context, options.ttlMs);
    const { text } = await this.read(context, key, options);
    if (text !== null) return decode<V>(text)!;
    const loading = context.service(
      "store flights",
      () => new SingleFlight(context, this.#host.waiting),
    ).load({
      partition: this.#host.partition(key),
      key: this.namespace + key,
      ttlMs,
      signal: options.signal,
      compute,
    });
    return await loading as V;
  }

  /** Strict, unlike other options: a misspelt prefix would clear the whole store. */
  prefixOf(options: { readonly prefix?: string }, method: string): string {
    if (typeof options !== "object" || options === null) {
      invalid(`${method}() takes options, as in { prefix }`, options);
    }
    assertKnown(`${method} a store`, options, PREFIX_OPTIONS);
    this.enter(NO_OPTIONS, PREFIX_OPTIONS, method);
    const { prefix = "" } = options;
    checkKey(prefix);
    return this.namespace + prefix;
  }
}
