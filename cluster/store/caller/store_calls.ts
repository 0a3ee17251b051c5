import { captureContext } from "../../../kit/context.ts";
import {
  AWAIT_PENDING_WRITES,
  checkedTtlMs,
  checkKey,
  checkName,
  checkOptions,
  invalid,
  warnOfPattern,
} from "./arguments.ts";
import { DecodedValues } from "./decoded_values.ts";
import { restoring } from "./failures.ts";
import { SingleFlight } from "./get_or_set.ts";
import { delivered, type StoreHost } from "./member.ts";
import { storeNamespace } from "../core/keys.ts";
import type { GetOrSetOptions, ReadOptions, StoreOptions, WriteOptions } from "../types.ts";
import { type Encode, isEncodedLate, valueEncoderOf } from "../large_values.ts";
import { decodeValue } from "../values.ts";
import { CallTimeout } from "../call_timeout.ts";
import { isCache } from "../outages.ts";
import { isOutage } from "../../coordination/errors.ts";
import { selectedPrefix } from "../selectors.ts";
import type { Caller, Returned } from "../../coordination/engine.ts";
import { isLocal, STORES, type Stores } from "./endpoint.ts";
import { contentOf, type UpdateInstruction } from "../update_results.ts";
import type {
  ReadResult,
  Replacement,
  WriteResult,
  WriteSettings,
  WriteType,
} from "./operations.ts";
import type { PolicyHandle } from "./policy_handle.ts";
import type { Listing } from "./prefix_calls.ts";
import type { ComponentKey } from "../../coordination/components.ts";

const STORE_FLIGHTS: ComponentKey<SingleFlight> = { name: "store flights" };
const DECODED_VALUES: ComponentKey<DecodedValues> = { name: "decoded values" };

export const NO_OPTIONS: Readonly<Record<never, never>> = Object.freeze({});
export const READ_OPTIONS: readonly string[] = ["from", "signal"];
const WRITE_OPTIONS = ["ttlMs", "id", "confirm", "signal"];
const DELETE_OPTIONS = ["id", "confirm", "signal"];
const GET_OR_SET_OPTIONS = ["ttlMs", ...READ_OPTIONS];

type InternalReadOptions = ReadOptions & { readonly [AWAIT_PENDING_WRITES]?: boolean };

/** Decodes a stored value; `undefined` if there is none. */
export const decode = <V>(text: string | null | undefined): V | undefined =>
  typeof text === "string" ? decodeValue(text) as V : undefined;

const PACED: WriteSettings = { isPaced: true };

function settingsOf(
  { id, confirm = "all", signal }: WriteOptions,
  isPaced: boolean,
): WriteSettings | undefined {
  if (id !== undefined) checkName("'id'", id);
  if (confirm !== "all" && confirm !== "leader") {
    invalid("'confirm' must be all or leader", confirm);
  }
  const leaderOnly = confirm === "leader";
  if (id === undefined && signal === undefined && !leaderOnly) return isPaced ? PACED : undefined;
  return isPaced ? { id, leaderOnly, signal, isPaced } : { id, leaderOnly, signal };
}

/** Validates and encodes the calls of one store's handle. */
export class StoreCalls {
  readonly namespace: string;
  readonly timeout: CallTimeout | undefined;
  readonly #evicts: boolean;
  readonly #name: string;
  readonly #host: StoreHost<Caller>;
  readonly #defaultTtlMs: number;
  readonly #encodeValue: Encode;
  /** Set by `enter`. */
  stores!: Stores;
  /** Every method of the handle can reach this. */
  policy: PolicyHandle | undefined;
  #engine: Caller | undefined;
  #isLocal = false;
  #decoded!: DecodedValues;

  constructor(name: string, { ttlMs, evict, timeoutMs }: StoreOptions, host: StoreHost<Caller>) {
    checkName("its name", name);
    if (name.includes("\0")) invalid("its name must not contain NUL", name);
    this.namespace = storeNamespace(name);
    this.#name = name;
    this.#host = host;
    this.#encodeValue = valueEncoderOf(name);
    this.#defaultTtlMs = checkedTtlMs(ttlMs ?? Infinity);
    this.#evicts = evict === "lru";
    this.timeout = timeoutMs === undefined
      ? undefined
      : new CallTimeout(host, `the store ${JSON.stringify(name)}`, timeoutMs);
  }

  enter(options: unknown, known: readonly string[]): Caller {
    const context = this.#host.running(
      known === WRITE_OPTIONS || known === DELETE_OPTIONS ? "write" : "read",
    );
    if (context !== this.#engine) {
      this.stores = (this.#engine = context).connect(STORES);
      this.#isLocal = isLocal(this.stores);
      this.#decoded = context.components.get(DECODED_VALUES, () => new DecodedValues());
    }
    if (options !== NO_OPTIONS) checkOptions(options, known);
    return context;
  }

  #ttlOf(ttlMs: number | undefined): number {
    return ttlMs === undefined ? this.#defaultTtlMs : checkedTtlMs(ttlMs);
  }

  #encode(value: unknown): string | null {
    return value === undefined ? null : this.#encodeValue(value, this.#engine!);
  }

  #replacementOf(result: unknown): Replacement {
    const { keepsValue, value, ttlMs } = contentOf(result);
    return { text: keepsValue ? undefined : this.#encode(value), ttlMs };
  }

  read(key: string, options: InternalReadOptions): Returned<ReadResult> {
    const { from, signal } = options;
    if (from !== undefined && from !== "leader" && from !== "nearest") {
      invalid("'from' must be leader or nearest", from);
    }
    checkKey(key);
    signal?.throwIfAborted();
    const settings = options === NO_OPTIONS
      ? undefined
      : { from, signal, awaitsPendingWrites: options[AWAIT_PENDING_WRITES] };
    const read = this.stores.read(
      this.#name,
      this.#host.partition(key),
      this.namespace + key,
      settings,
    );
    return "text" in read ? this.#inTurn(read, signal) : this.deliver(read, signal);
  }

  /** Decodes the result of {@link read}. */
  decodeRead<V>(key: string, text: string | null): V | undefined {
    return text === null ? undefined : this.#decoded.decode(this.namespace, key, text) as V;
  }

  /** One step of a listing. */
  list(
    prefix: string,
    remaining: Listing["remaining"] | undefined,
    signal: AbortSignal | undefined,
  ): Returned<Listing> {
    const step = this.stores.list(prefix, remaining, signal && { signal });
    return "entries" in step ? this.#inTurn(step, signal) : this.deliver(step, signal);
  }

  /** A local result must not overtake those that wait for their turn. */
  #inTurn<T>(result: T, signal: AbortSignal | undefined): Returned<T> {
    const isBehind = this.#host.isPaced && this.#engine!.pacer.hasResults;
    return isBehind ? this.deliver(Promise.resolve(result), signal) : result;
  }

  /** Hands a result to the caller. Call {@link enter} first. */
  deliver<T>(result: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    return delivered(this.#host, this.#engine!, result, signal);
  }

  /** Not `async`: a write has one promise. */
  write<Type extends WriteType>(
    type: Type,
    key: string,
    value: unknown,
    options: WriteOptions,
    argument: number = 0,
  ): Promise<WriteResult<Type>> {
    try {
      const isDeletion = value === undefined && (type === "set" || type === "take");
      const caller = this.enter(options, isDeletion ? DELETE_OPTIONS : WRITE_OPTIONS);
      const isUnencoded = isEncodedLate(value, caller);
      const isPaced = this.#host.isPaced === true && this.#isLocal;
      const settings = settingsOf(options, isPaced);
      checkKey(key);
      const written = this.stores.write(
        this.#name,
        this.#host.partition(key),
        this.namespace + key,
        type,
        isUnencoded ? value : this.#encode(value),
        argument,
        this.#ttlOf(options.ttlMs),
        isUnencoded ? { ...settings, isUnencoded } : settings,
      );
      return isPaced ? this.#host.waiting(written) : this.deliver(written, settings?.signal);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async update<V>(
    key: string,
    change: (old: V | undefined) => V | undefined | UpdateInstruction<V | undefined>,
    options: WriteOptions,
  ): Promise<V | undefined> {
    if (typeof change !== "function") invalid("'change' must be a function", change);
    this.enter(options, WRITE_OPTIONS);
    const settings = settingsOf(options, false);
    checkKey(key);
    const inCallerContext = captureContext();
    const written = this.stores.update(
      this.#name,
      this.#host.partition(key),
      this.namespace + key,
      (old) => inCallerContext(() => this.#replacementOf(change(decode<V>(old)))),
      this.#ttlOf(options.ttlMs),
      settings,
    );
    return decode<V>(await this.deliver(written, options.signal));
  }

  /** Iterates a scan, for as long as the member serves calls. */
  async *scan<T>(items: AsyncGenerator<T>, signal: AbortSignal | undefined): AsyncGenerator<T> {
    try {
      for (;; this.#host.running("read")) {
        const { done, value } = await this.deliver(items.next(), signal);
        if (done) return;
        yield value;
      }
    } finally {
      await items.return(undefined);
    }
  }

  /** As {@link enter}, for the methods that visit every partition. */
  enterScan(options: unknown, known: readonly string[]): void {
    if (this.enter(options, known).state.restore !== undefined) {
      throw restoring("use a store");
    }
  }

  async getOrSet<V>(
    key: string,
    compute: () => V | PromiseLike<V>,
    options: GetOrSetOptions,
  ): Promise<V> {
    if (typeof compute !== "function") invalid("'compute' must be a function", compute);
    const context = this.enter(options, GET_OR_SET_OPTIONS);
    const ttlMs = this.#ttlOf(options.ttlMs);
    const { timeout } = this;
    let isServed = true;
    try {
      const { text } = await (timeout?.run(options, (limited) => this.read(key, limited)) ??
        this.read(key, options));
      if (text !== null) return this.decodeRead<V>(key, text)!;
    } catch (error) {
      if (options.signal?.aborted || !this.#toleratesOutage(error)) throw error;
      isServed = false;
    }
    const flights = context.components.get(
      STORE_FLIGHTS,
      () => new SingleFlight(context, this.#host.waiting),
    );
    const miss = {
      store: this.#name,
      partition: this.#host.partition(key),
      key: this.namespace + key,
      ttlMs,
      signal: options.signal,
      compute,
      encode: (value: unknown) => this.#encodeValue(value, context),
      timeout,
      tolerates: (error: unknown) => this.#toleratesOutage(error),
    };
    const loading = isServed ? flights.load(miss) : flights.bypass(miss);
    // Virtual time must not run while `compute` does.
    return await (this.#host.isPaced ? context.pacer.pace(loading, options.signal) : loading) as V;
  }

  /** Whether `getOrSet` goes on without the store after this error. */
  #toleratesOutage(error: unknown): boolean {
    return isOutage(error) && (this.#evicts || isCache(this.#engine!, this.#name));
  }

  /** Returns the selected prefix, with the namespace. */
  prefixOf(options: { readonly prefix?: string }, method: "list" | "clear"): string {
    const prefix = selectedPrefix(`${method} a store`, method, options);
    this.enterScan(NO_OPTIONS, READ_OPTIONS);
    checkKey(prefix);
    warnOfPattern(this.#engine!, this.#name, prefix);
    return this.namespace + prefix;
  }
}
