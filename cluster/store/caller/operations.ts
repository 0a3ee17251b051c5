/**
 * Turns the calls of stores into operations, for members and clients alike. Keys are valid and include
 * their namespace, and values are encoded.
 *
 * @module
 */
import type { Returned } from "../../coordination/engine.ts";
import { namedRequest } from "../core/replica/deduplication.ts";
import { namespaceOf } from "../core/keys.ts";
import { type Done, isSwap, type Operation, operation, type Value } from "../core/operation.ts";
import type { CallStats } from "../stats.ts";
import { valueEncoderOf } from "../large_values.ts";
import type { ReadOptions } from "../types.ts";
import type { ResultHandler, Served } from "./call.ts";
import { type Declaration, STORE_POLICIES } from "./declarations.ts";
import { restoring } from "./failures.ts";
import type { RequestContext } from "./member.ts";
import { clearEntries, continueListing, type Listing, startListing } from "./prefix_calls.ts";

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
  /** The text is the user's string itself. See `isEncodedLate`. */
  readonly isUnencoded?: boolean;
}

/** The encoded result of an update's function. It crosses threads. */
export interface Replacement {
  /** `undefined` keeps the value. */
  readonly text: Text | undefined;
  /** `undefined` keeps the TTL of an existing key. */
  readonly ttlMs: number | undefined;
}

/** The result of a read. */
export type ReadResult = Pick<Value, "text" | "expiresAtMs">;

export const NO_SETTINGS: ReadSettings & WriteSettings = Object.freeze({});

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

/** The methods of a store's endpoint that need no replica. */
export class StoreOperations {
  readonly #context: RequestContext;

  constructor(context: RequestContext) {
    this.#context = context;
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

  /** Resolves to the value that the key has afterwards. */
  update(
    store: string,
    partition: number,
    key: string,
    change: (old: Text) => Returned<Replacement>,
    ttlMs: number,
    settings: WriteSettings = NO_SETTINGS,
  ): Promise<Text | undefined> {
    const context = this.#context;
    let reservationMs = RESERVATION_MS;
    const first = operation("reserve", key, null, reservationMs, ttlMs, settings.leaderOnly);
    return this.#run(store, partition, first, settings, (result, call) => {
      const sent = call.operation;
      if (result.type === "done") return result.result === undefined ? sent.text : result.result;
      const startedMs = context.clock.now();
      if (isSwap(sent.type)) {
        call.keyCalls!.contendedAtMs = startedMs;
        reservationMs = Math.min(2 * reservationMs, context.local.leaseMs);
        return void (call.operation = {
          ...sent,
          type: "reserve",
          text: null,
          argument: reservationMs,
        });
      }
      const { text: old, position } = result as Value;
      const apply = (next: Replacement): Text | undefined => {
        call.functionMs += context.clock.now() - startedMs;
        // An update that declines is a read. It still writes the old value back if a repetition
        // of its `id` must find its result, or if an earlier attempt may yet take effect.
        const isRead = next.text === undefined && next.ttlMs === undefined &&
          settings.id === undefined && call.openWrites === 0;
        if (isRead) return old;
        call.operation = {
          ...sent,
          type: next.ttlMs === undefined ? "swap" : "swapWithTtl",
          text: next.text === undefined ? old : next.text,
          argument: position,
          ttlMs: next.ttlMs ?? ttlMs,
        };
      };
      const next = change(old);
      if (!(next instanceof Promise)) return apply(next);
      call.nextHandler = next.then((next) => () => apply(next));
    });
  }

  /** Runs one step of `getOrSet`, outside the order of its key's calls. */
  send(partition: number, step: Operation): Promise<Served> {
    const store = namespaceOf(step.key).slice(0, -1);
    const policy = step.type === "fill" ? this.#policyFor(store, step) : undefined;
    return this.#context.requests.run(partition, step, { policy }, (result) => result);
  }

  clear(prefix: string, { signal }: ReadSettings): Promise<number> {
    return clearEntries(this.#context, prefix, signal);
  }

  /** One step of a listing. Unlike a stream, a short one crosses threads only once. */
  list(
    prefix: string,
    remaining: Listing["remaining"] | undefined,
    { signal }: ReadSettings = NO_SETTINGS,
  ): Returned<Listing> {
    return remaining === undefined
      ? startListing(this.#context, prefix, signal)
      : continueListing(this.#context, prefix, remaining, signal);
  }

  protected count(stats: CallStats): CallStats {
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
    { id, signal, isPaced, isUnencoded }: WriteSettings,
    handle: ResultHandler<T>,
  ): Promise<T> {
    const { data, requests } = this.#context;
    const { type, key } = first;
    const request = id === undefined
      ? undefined
      : namedRequest(key, id, ...type === "set" || type === "reserve" ? [] : [type]);
    const stats = this.count(data.stats.of(store).writes);
    const policy = this.#policyFor(store, first);
    const encode = isUnencoded ? valueEncoderOf(store) : undefined;
    const settings = { signal, request, stats, isPaced, isOrdered: true, policy, encode };
    return requests.run(partition, first, settings, handle);
  }

  /** An operation that stores no value needs no policy. */
  #policyFor(store: string, { type, text }: Operation): Declaration | undefined {
    if (type === "set" ? text === null : type === "take" || type === "touch") return undefined;
    return this.#context.components.find(STORE_POLICIES)?.all.get(store);
  }
}
