/**
 * What the handles of lists and sets share, on members, threads and clients.
 *
 * @module
 */
import type { ClusterClient } from "../../../client/client.ts";
import type { Cluster } from "../../../cluster.ts";
import type { Caller } from "../../../coordination/engine.ts";
import { ClusterError } from "../../../coordination/errors.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { assertKnown, misuse } from "../../../../kit/pure/options.ts";
import { shown } from "../../../../kit/pure/words.ts";
import { clientInternalsOf } from "../../../member/handles/client_internals.ts";
import { type HostInternals, internalsOf, ofThisRelease } from "../../../member/internals.ts";
import { MAX_TTL_MS } from "../../../store/core/operation.ts";
import { isLocal, STORES } from "../../../store/caller/endpoint.ts";
import { LOADING } from "../../../store/caller/failures.ts";
import { delivered, type StoreHost } from "../../../store/caller/member.ts";
import { type PolicyHandle, policyHandleOf } from "../../../store/caller/policy_handle.ts";
import type { Listing } from "../../../store/caller/prefix_calls.ts";
import { describeConsumer } from "../../../store/core/memory/consumers.ts";
import { storeNamespace } from "../../../store/core/keys.ts";
import { CallTimeout } from "../../../store/call_timeout.ts";
import { assertNoExtra, selectedPrefix } from "../../../store/selectors.ts";
import { typeOf } from "../../../store/value_forms.ts";
import { ACTION, assertAvailable, COLLECTION_CALLS, type CollectionCalls } from "../calls.ts";
import {
  type Command,
  encodeCommand,
  FAILURES,
  MAX_CALL_ITEMS,
  MAX_NAME_LENGTH,
  MAX_TEXT_LENGTH,
} from "../core/commands.ts";
import { headerKeyOf } from "../core/records.ts";
import type { CollectionOptions, Collections, IdOptions, PrefixOptions } from "./types.ts";

/** With its kind, it stays within the limit of a store's name. */
const MAX_COLLECTION_NAME_LENGTH = 128;
const MAX_ID_LENGTH = 200;

export const SIGNAL: readonly string[] = ["signal"];
export const NO_OPTIONS: Readonly<Record<never, never>> = Object.freeze({});

/** For {@link EarlyCalls.wrap}. */
const COMMON_METHODS = {
  size: 1,
  expiresAt: 1,
  touch: 1,
  delete: 1,
  clear: 0,
  list: "scan",
} as const;

export function invalid(rule: string, value: unknown, Type: ErrorConstructor = TypeError): never {
  throw new Type(misuse(ACTION, rule, shown(value)));
}

/** @throws {TypeError} For a string of more than {@link MAX_NAME_LENGTH} characters, or anything else. */
export function checkedName(what: string, name: unknown): string {
  if (typeof name === "string" && name.length <= MAX_NAME_LENGTH) return name;
  return invalid(`${what} must be a string of at most ${MAX_NAME_LENGTH} characters`, name);
}

/** Returns a whole number that JSON can carry. `Infinity` means all. */
export function checkedCount(name: string, value: unknown, min: number = 0): number {
  if (typeof value !== "number") invalid(`'${name}' must be a number`, value);
  if (value === Infinity) return Number.MAX_SAFE_INTEGER;
  if (Number.isSafeInteger(value) && value >= min) return value;
  return invalid(`'${name}' must be a whole number of at least ${min}`, value, RangeError);
}

/** A string is refused, although it is iterable: it is mostly one item without its brackets. */
export function checkedItems<T>(items: readonly T[], encode: (item: T) => string): string[] {
  if (!Array.isArray(items)) invalid("'items' must be an array, as in [item]", items);
  if (items.length > MAX_CALL_ITEMS) {
    throw new ClusterError(
      "tooLarge",
      `Cannot ${ACTION} with ${items.length} items as a call takes at most ${MAX_CALL_ITEMS}: split them`,
    );
  }
  // `map` would skip holes, and `Array.from` takes a microsecond.
  const encoded = new Array<string>(items.length);
  for (let i = 0; i < encoded.length; i++) encoded[i] = encode(items[i]);
  return encoded;
}

export function checkOptions(options: unknown, known: readonly string[]): void {
  if (options === NO_OPTIONS) return;
  if ((options as object | null)?.constructor !== Object && typeOf(options) !== "Object") {
    invalid("'options' must be an object", options);
  }
  assertKnown(ACTION, options as object, known);
  const { reverse = false } = options as { readonly reverse?: unknown };
  if (typeof reverse !== "boolean") invalid("'reverse' must be true or false", reverse);
}

/** Returns whole milliseconds, 0 for no deadline, or `undefined` to keep it. */
function checkedTtlMs(ttlMs: unknown): number | undefined {
  if (ttlMs === undefined) return undefined;
  if (typeof ttlMs !== "number") invalid("'ttlMs' must be a number", ttlMs);
  if (!(ttlMs > 0)) {
    invalid("'ttlMs' must be above 0, or Infinity for no expiry", ttlMs, RangeError);
  }
  return ttlMs > MAX_TTL_MS ? 0 : Math.ceil(ttlMs);
}

function deadlineIn(result: string): Date | undefined {
  const atMs = Number(result || Infinity);
  return atMs === Infinity ? undefined : new Date(atMs);
}

/** Validates and sends the calls of one handle. */
export class Handle {
  readonly #internals: HostInternals;
  /** Names it in messages, such as `the lists "inbox"`. */
  readonly subject: string;
  /** Every method of the handle can reach this. */
  readonly policy: PolicyHandle;
  readonly #host: StoreHost<Caller>;
  readonly #timeout: CallTimeout | undefined;
  readonly #store: string;
  readonly #namespace: string;
  readonly #ttlMs: number | undefined;
  #context: Caller | undefined;
  #calls!: CollectionCalls;
  /** Whether the engine is on this thread, where it paces a result at less cost. */
  #isEnginePacing = false;

  /** @param kindPrefix Sets its names apart from those of stores and of the other kind. */
  constructor(
    host: Cluster | ClusterClient,
    kindPrefix: string,
    name: string,
    options: CollectionOptions = NO_OPTIONS,
  ) {
    const ofClient = clientInternalsOf(host, ACTION);
    const internals = this.#internals = ofClient
      ? ofThisRelease(ofClient, ACTION)
      : internalsOf(host, ACTION);
    internals.assertConsensus?.(ACTION);
    const isName = typeof name === "string" && name.length <= MAX_COLLECTION_NAME_LENGTH;
    if (!isName || name === "" || name.includes("\0")) {
      invalid(`its name must have 1 to ${MAX_COLLECTION_NAME_LENGTH} characters, and no NUL`, name);
    }
    checkOptions(options, ["ttlMs", "maxBytes", "persist", "timeoutMs"]);
    const { maxBytes, persist, timeoutMs } = options;
    if (persist !== undefined && typeof persist !== "boolean") {
      invalid("'persist' must be true or false", persist);
    }
    if (maxBytes !== undefined && !(typeof maxBytes === "number" && maxBytes >= 1)) {
      invalid("'maxBytes' must be a number of at least 1", maxBytes, RangeError);
    }
    const { onStart, running, waiting } = internals;
    const partition = (key: string) => host.partition(key);
    this.#host = { onStart, running, waiting, partition, isPaced: ofClient === undefined };
    this.#ttlMs = checkedTtlMs(options.ttlMs);
    this.#store = kindPrefix + name;
    this.#namespace = storeNamespace(this.#store);
    this.subject = describeConsumer(this.#namespace);
    this.#timeout = timeoutMs === undefined
      ? undefined
      : new CallTimeout(this.#host, this.subject, timeoutMs);
    const policy = (maxBytes ?? persist) === undefined
      ? undefined
      : { evict: undefined, maxBytes, persist };
    this.policy = policyHandleOf(this.#host, STORES, this.#store, policy);
  }

  /** @throws {StoppedError} Once the member or client has closed. */
  get context(): Caller {
    const context = this.#host.running(ACTION);
    if (context !== this.#context) {
      this.#calls = context.connect(COLLECTION_CALLS);
      this.#isEnginePacing = this.#host.isPaced === true && isLocal(context.connect(STORES));
    }
    return this.#context = context;
  }

  /** The call's, or else the handle's. */
  ttlOf({ ttlMs }: { readonly ttlMs?: number | undefined }): number | undefined {
    return checkedTtlMs(ttlMs) ?? this.#ttlMs;
  }

  /** Resolves to what `decode` makes of the command's result. */
  run<T>(
    key: string,
    command: Command,
    { id, signal }: IdOptions,
    decode: (result: string) => T,
  ): Promise<T> {
    const { context } = this, host = this.#host, isPaced = this.#isEnginePacing;
    if (id !== undefined && !(typeof id === "string" && id !== "" && id.length <= MAX_ID_LENGTH)) {
      invalid(`'id' must have 1 to ${MAX_ID_LENGTH} characters`, id);
    }
    const text = encodeCommand(command);
    if (text.length > MAX_TEXT_LENGTH && "items" in command && command.items.length > 1) {
      throw this.#tooLarge("the items of a call must fit 4 MiB: split them");
    }
    const sent = this.#calls.run(
      this.#store,
      host.partition(checkedName("a key", key)),
      headerKeyOf(this.#namespace, key),
      command.type,
      text,
      { id, signal, isPaced },
    );
    const result = isPaced ? sent : host.isPaced ? context.pacer.pace(sent, signal) : sent;
    return host.waiting(result.then((result) => decode(this.#checked(result, command))));
  }

  /**
   * Returns the frozen handle, whose calls wait for the member's start and have the timeout.
   *
   * @param positions The position of the options of each method that only this kind has.
   */
  finish<T extends Collections>(
    methods: T,
    positions: Readonly<Record<Exclude<keyof T, keyof Collections>, number>>,
    converting?: readonly (keyof T)[],
  ): T {
    const all = { ...COMMON_METHODS, ...positions }, timeout = this.#timeout;
    const limited = timeout?.wrap(methods, all, (error, key) => this.#explain(error, key)) ??
      methods;
    return Object.freeze(
      this.#internals.early?.wrap(limited, all as never, converting, timeout?.ms) ?? limited,
    );
  }

  /** The methods that both kinds have. */
  get commonMethods(): Collections {
    const isPositive = (result: string) => Number(result) > 0;
    return {
      size: async (key, options = NO_OPTIONS) => {
        checkOptions(options, SIGNAL);
        return await this.run(key, { type: "size" }, options, Number);
      },
      expiresAt: async (key, options = NO_OPTIONS) => {
        checkOptions(options, SIGNAL);
        return await this.run(key, { type: "expiresAt" }, options, deadlineIn);
      },
      touch: async (key, options = NO_OPTIONS) => {
        checkOptions(options, ["ttlMs", "signal"]);
        const command = { type: "touch", ttlMs: this.ttlOf(options) } as const;
        return await this.run(key, command, options, isPositive);
      },
      delete: async (key, options = NO_OPTIONS) => {
        checkOptions(options, SIGNAL);
        return await this.run(key, { type: "delete" }, options, isPositive);
      },
      clear: async (options = NO_OPTIONS, ...extra: unknown[]) => {
        assertNoExtra(ACTION, extra, "clear({ prefix })");
        const prefix = this.#prefixOf(options, "clear"), { context } = this, { signal } = options;
        return await delivered(
          this.#host,
          context,
          context.connect(STORES).clear(prefix, { signal }),
          signal,
        );
      },
      list: (options = NO_OPTIONS) => this.#list(options),
    };
  }

  async *#list(options: PrefixOptions): AsyncGenerator<string> {
    const prefix = this.#prefixOf(options, "list"), { signal }: CallOptions = options;
    const { length } = headerKeyOf(this.#namespace, "");
    let remaining: Listing["remaining"] | undefined;
    while (remaining?.length !== 0) {
      const { context } = this;
      const step = context.connect(STORES).list(prefix, remaining, { signal });
      const listing: Listing = await delivered(this.#host, context, Promise.resolve(step), signal);
      for (const [key] of listing.entries) {
        signal?.throwIfAborted();
        yield key.slice(length);
      }
      remaining = listing.remaining;
    }
  }

  /** The handle's own timeout knows nothing of a call, so it cannot name a load itself. */
  async #explain(error: unknown, key: string): Promise<never> {
    if (!(error instanceof ClusterError && error.reason === "timeout")) throw error;
    const asked = Promise.try(() => this.#calls.isLoading(this.#host.partition(key)));
    if (!await this.#host.waiting(asked).catch(() => false)) throw error;
    throw new ClusterError(
      "timeout",
      `A call to ${this.subject} timed out after ${this.#timeout!.ms} ms: ${LOADING[1]}`,
      { cause: error, outcome: error.outcome },
    );
  }

  #prefixOf(options: PrefixOptions, method: "list" | "clear"): string {
    const prefix = selectedPrefix(ACTION, method, options);
    assertAvailable(this.context);
    return headerKeyOf(this.#namespace, checkedName("'prefix'", prefix));
  }

  #checked(result: string, { type }: Command): string {
    if (result[0] !== "!") return result;
    if (result === FAILURES.tooLarge) {
      const drain = type === "slice" ? ", or drain it with peek() and drop({ through })" : "";
      throw this.#tooLarge(
        `a result must fit 4 MiB: read it in pages, with a lower 'limit'${drain}`,
      );
    }
    if (result === FAILURES.upgradePending || result === FAILURES.malformed) {
      throw new ClusterError(
        "upgradePending",
        `Cannot use ${this.subject} as this call needs protocol version 10: upgrade @ck/cluster on all members, and remove their 'maxProtocol'`,
      );
    }
    throw new Error(
      `Cannot use ${this.subject} as the leader of the key has failed to run the call, which changed nothing: see that member's log`,
    );
  }

  #tooLarge(rule: string): ClusterError {
    return new ClusterError("tooLarge", `Cannot use ${this.subject} as ${rule}`);
  }
}
