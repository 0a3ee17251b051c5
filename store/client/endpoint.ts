/**
 * The engine's side of stores. Keys are valid and include their namespace, and values are encoded.
 *
 * @module
 */
import {
  ABSENT,
  AWAIT_COMMIT,
  type Done,
  type Operation,
  operation,
  type Value,
} from "../core/operation.ts";
import { hasFeature } from "../../coordination/core/features.ts";
import type { Endpoint, Returned } from "../../coordination/engine.ts";
import { namedRequest } from "../core/deduplication.ts";
import { storeNamespace } from "../core/keys.ts";
import type { CallStats } from "../stats.ts";
import type { ReadOptions, StoreOptions } from "../types.ts";
import type { ResultHandler, Served } from "./call.ts";
import { restoring } from "./failures.ts";
import type { StoreContext } from "./member.ts";
import { declarePolicy } from "./policy.ts";
import { clearEntries, continueListing, type Listing, startListing } from "./prefix_calls.ts";
import { localEntries } from "./scans.ts";

/** How long an update's turn lasts. It doubles whenever that was too short. */
const RESERVATION_MS = 200;

type Text = string | null;

/** Options of a read. A call without any passes `undefined`, which is cheaper to send. */
export interface ReadSettings {
  readonly from?: ReadOptions["from"] | undefined;
  /** See `AWAIT_PENDING_WRITES`. */
  readonly awaitsPendingWrites?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Options of a write. */
export interface WriteSettings {
  readonly id?: string | undefined;
  readonly leaderOnly?: boolean;
  readonly signal?: AbortSignal | undefined;
  /** For a caller on the engine's thread. It costs less than to pace the promise. */
  readonly isPaced?: boolean;
}

/** The result of a read. */
export type ReadResult = Pick<Value, "text" | "expiresAtMs">;

const NO_SETTINGS: ReadSettings & WriteSettings = Object.freeze({});

const ignore = (): undefined => undefined;
const isTrue = (served: Served): boolean => (served as Done).result === "true";
const textOf = (served: Served): Text | undefined => (served as Done).result;
const RESULTS = {
  set: ignore,
  replace: ignore,
  add: isTrue,
  touch: isTrue,
  take: textOf,
  increment: textOf,
  count: textOf,
};

/** The writes that take one operation. */
export type WriteType = keyof typeof RESULTS;
export type WriteResult<Type extends WriteType> = ReturnType<typeof RESULTS[Type]>;

/** The methods of {@link STORES}. */
export type Stores = Omit<StoreEndpoint, "readLocally">;

export const STORES: Endpoint<Stores> = {
  name: "stores",
  create: (context: StoreContext) => new StoreEndpoint(context),
  methods: {
    read: "request",
    write: "request",
    update: "request",
    send: "request",
    clear: "request",
    list: "request",
    entries: "stream",
    configure: "notification",
  },
};

/** Serves the calls that the application makes on its stores. */
export class StoreEndpoint {
  readonly #context: StoreContext;
  /** Spares consecutive reads of one store a new string. */
  #lastStore = "";
  #lastNamespace = "";

  constructor(context: StoreContext) {
    this.#context = context;
  }

  read(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings = NO_SETTINGS,
  ): Returned<ReadResult> {
    const { clock, requests } = this.#context;
    const nowMs = clock.now();
    const value = this.readLocally(store, partition, key, settings, nowMs);
    if (value === undefined) return this.#readInOrder(store, partition, key, settings, nowMs);
    return requests.pacer.admit(nowMs)?.then(() => value) ?? value;
  }

  /** Serves and counts a read, if a local replica can at once. */
  readLocally(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings,
    nowMs: number,
  ): Value | undefined {
    const { requests, data, state } = this.#context;
    if (
      settings.from === "leader" || state.restore !== undefined ||
      requests.hasPendingWrites(partition, key)
    ) return undefined;
    let value = this.#readReplica(store, partition, key, settings, nowMs);
    if (value === undefined) return undefined;
    if (settings.from === "nearest" && value.expiresAtMs < Infinity) {
      const { expiryMs } = data.expiryClock.now(false);
      if (expiryMs === -Infinity) return undefined;
      if (value.expiresAtMs <= expiryMs) value = ABSENT;
    }
    const counters = data.stats.of(store);
    counters.reads.count++;
    counters.localReads++;
    if (value.text !== null) counters.hits++;
    return value;
  }

  /** Not `async`: a write has one promise. */
  write<Type extends WriteType>(
    store: string,
    partition: number,
    key: string,
    type: Type,
    text: Text,
    argument: number,
    ttlMs: number,
    settings: WriteSettings = NO_SETTINGS,
  ): Promise<WriteResult<Type>> {
    const first = operation(type, key, text, argument, ttlMs, settings.leaderOnly);
    return this.#run(
      store,
      partition,
      first,
      settings,
      RESULTS[type] as ResultHandler<unknown>,
    ) as Promise<WriteResult<Type>>;
  }

  /** Resolves to the value that was written. */
  update(
    store: string,
    partition: number,
    key: string,
    change: (old: Text) => Returned<Text>,
    ttlMs: number,
    settings: WriteSettings = NO_SETTINGS,
  ): Promise<Text | undefined> {
    const context = this.#context;
    let reservationMs = !hasFeature(context.data, "keyReservations") ? 0 : RESERVATION_MS;
    const first = operation("reserve", key, null, reservationMs, ttlMs, settings.leaderOnly);
    return this.#run(store, partition, first, settings, (result, call) => {
      const sent = call.operation;
      if (result.type === "done") return result.result === undefined ? sent.text : result.result;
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
      const swap = (text: Text): Operation => ({ ...sent, type: "swap", text, argument: position });
      const text = change(old);
      if (text instanceof Promise) call.nextOperation = text.then(swap);
      else call.operation = swap(text);
    });
  }

  /** Runs one step of `getOrSet`, outside the order of its key's calls. */
  send(partition: number, step: Operation): Promise<Served> {
    return this.#context.requests.run(partition, step, {}, (result) => result);
  }

  clear(prefix: string, { signal }: ReadSettings): Promise<number> {
    return clearEntries(this.#context, prefix, signal);
  }

  /** One step of a listing. Unlike a stream, a short one crosses threads only once. */
  list(
    prefix: string,
    remaining: Listing["remaining"] | undefined,
    { signal }: ReadSettings = NO_SETTINGS,
  ): Promise<Listing> {
    return remaining === undefined
      ? startListing(this.#context, prefix, signal)
      : continueListing(this.#context, prefix, remaining, signal);
  }

  entries(
    namespace: string,
    isLed: boolean,
    { signal }: ReadSettings,
  ): ReturnType<typeof localEntries> {
    return localEntries(this.#context, namespace, isLed, signal);
  }

  configure(
    name: string,
    evict: StoreOptions["evict"],
    maxBytes: number | undefined,
    persist: boolean | undefined,
  ): void {
    const context = this.#context;
    const keepsLimits = evict === undefined && maxBytes === undefined;
    const setsPersist = persist !== undefined && context.data.database !== undefined;
    if (keepsLimits && !setsPersist) return;
    const isLimited = maxBytes !== undefined && maxBytes <= Number.MAX_SAFE_INTEGER;
    declarePolicy(context, {
      name,
      evict: evict === "lru",
      ...(keepsLimits && { keepsLimits }),
      ...(setsPersist && { persist }),
      ...(isLimited && { maxBytes: Math.floor(maxBytes) }),
    });
  }

  #count(stats: CallStats): CallStats {
    stats.count++;
    if (this.#context.state.restore === undefined) return stats;
    const error = restoring("use a store");
    stats.addFailure(error);
    throw error;
  }

  #run<T>(
    store: string,
    partition: number,
    first: Operation,
    { id, signal, isPaced }: WriteSettings,
    handle: ResultHandler<T>,
  ): Promise<T> {
    const { data, requests } = this.#context;
    const { type, key } = first;
    const request = id === undefined
      ? undefined
      : namedRequest(key, id, ...type === "set" || type === "reserve" ? [] : [type]);
    const stats = this.#count(data.stats.of(store).writes);
    const settings = { signal, request, stats, isPaced, isOrdered: true };
    return requests.run(partition, first, settings, handle);
  }

  /** Reads after this member's writes of the key: locally if that is possible by then, or from the leader. */
  #readInOrder(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings,
    nowMs: number,
  ): Promise<Value> {
    const { requests, data, clock, local } = this.#context;
    const { from, signal, awaitsPendingWrites } = settings;
    const counters = data.stats.of(store);
    const stats = this.#count(counters.reads);
    const isLed = data.assignments.leaderOf(partition)?.id === local.member;
    let mayHaveExpired = false;
    const readLocally = from === "leader" ? undefined : () => {
      const value = this.#readReplica(store, partition, key, settings, clock.now());
      if (value !== undefined && !isLed) counters.localReads++;
      mayHaveExpired = from === "nearest" && value !== undefined && value.expiresAtMs < Infinity;
      return value;
    };
    const get = operation("get", key, null, awaitsPendingWrites ? AWAIT_COMMIT : 0);
    let result = requests.run(
      partition,
      get,
      { signal, stats, isOrdered: true, readLocally },
      (served) => {
        if ((served as Value).text !== null && !mayHaveExpired) counters.hits++;
        return served as Value;
      },
    );
    if (from === "nearest") {
      result = result.then(async (value) => {
        if (!mayHaveExpired) return value;
        if (value.expiresAtMs <= await data.expiryClock.checkedWallMs()) return ABSENT;
        counters.hits++;
        return value;
      });
    }
    if (isLed) counters.localReads++;
    const turn = isLed ? requests.pacer.admit(nowMs) : undefined;
    return turn === undefined ? result : result.finally(() => turn);
  }

  /** For `nearest`, the value may have expired. */
  #readReplica(
    store: string,
    partition: number,
    key: string,
    settings: ReadSettings,
    nowMs: number,
  ): Value | undefined {
    const { requests, data } = this.#context;
    const isNearest = settings.from === "nearest";
    const value = isNearest
      ? requests.ownWrites.readable(partition)?.entries.get(key)
      : data.localReads.get(partition, key, nowMs);
    if (value === undefined) return undefined;
    if (value === ABSENT) return settings.awaitsPendingWrites ? undefined : value;
    if (store !== this.#lastStore) this.#lastNamespace = storeNamespace(this.#lastStore = store);
    if (data.replicas.usage.isEvictable(this.#lastNamespace)) data.evictor.noteRead(partition, key);
    return value;
  }
}
