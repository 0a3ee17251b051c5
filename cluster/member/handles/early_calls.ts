/**
 * Holds the calls that are made while a member starts, and runs them in call order.
 *
 * @module
 */
import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import { ClusterError } from "../../coordination/errors.ts";
import type { CallOptions } from "../../../kit/calls.ts";
import type { Clock } from "../../../kit/clock.ts";
import { captureContext } from "../../../kit/context.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { MAX_START_MS } from "../../store/outages.ts";
import { copyArguments } from "./copy_data.ts";

const MAX_CALLS = 10_000;
/** Twice the policies of stores that a cluster holds. */
const MAX_CACHES = 2_048;

interface EarlyCall {
  run(): void;
  fail(error: unknown): void;
}

/** `name` and `value` are the only members of handles that are not methods. */
type MethodName<T> = Exclude<keyof T, "name" | "value">;

/** For every method of a handle, the position of its `{ signal }` argument, or the kind of iterator that it returns. */
type Methods<T> = { readonly [Name in MethodName<T>]: number | "scan" | "watch" };

/** The calls that wait for one member's start. */
export class EarlyCalls {
  readonly #clock: Clock;
  readonly #reasons: () => readonly string[];
  readonly #calls = new Set<EarlyCall>();
  readonly #caches = new Set<string>();
  #phase: "created" | "starting" | "ended" = "created";
  #beganMs = 0;

  /** @param reasons Tells what the start waits for. */
  constructor(clock: Clock, reasons: () => readonly string[]) {
    this.#clock = clock;
    this.#reasons = reasons;
  }

  /** Whether calls must go through {@link hold}. */
  get isHolding(): boolean {
    return this.#phase === "starting";
  }

  /** The error of a cache's calls, if the start has taken longer than an ordinary one. */
  stuckError(): ClusterError | undefined {
    if (!this.isHolding || this.#cacheWaitMs > 0) return undefined;
    const reasons = this.#reasons().join("; ");
    return new ClusterError(
      "noMajority",
      `Cannot use a cache as the member is still starting after ${
        MAX_START_MS / 1_000
      } s: ${reasons}`,
    );
  }

  get #cacheWaitMs(): number {
    return Math.max(0, this.#beganMs + MAX_START_MS - this.#clock.now());
  }

  /** Notes a handle's `evict`. Returns a function that tells whether the last one for that store makes it a cache. */
  evictionOf(store: string, evict: string | undefined): () => boolean {
    if (this.#phase !== "ended" && evict !== undefined) {
      if (evict === "lru") trimOldest(this.#caches.add(store), MAX_CACHES);
      else this.#caches.delete(store);
    }
    return () => this.#caches.has(store);
  }

  begin(): void {
    this.#beganMs = this.#clock.now();
    this.#phase = "starting";
  }

  release(): void {
    this.#phase = "ended";
    for (const call of this.#calls) call.run();
  }

  fail(error: unknown): void {
    this.#phase = "ended";
    for (const call of this.#calls) call.fail(error);
  }

  /**
   * Runs `call` at the release, in the caller's context.
   *
   * @param isOfCache Whether it also fails with {@link stuckError}.
   * @throws {ClusterError} `overloaded`, `timeout`, `noMajority`
   */
  hold<T>(
    call: () => T | Promise<T>,
    options?: CallOptions,
    timeoutMs: number = CALL_TIMEOUT_MS,
    isOfCache: boolean = false,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const signal = options?.signal;
      signal?.throwIfAborted();
      const stuck = isOfCache ? this.stuckError() : undefined;
      if (stuck !== undefined) throw stuck;
      if (this.#calls.size >= MAX_CALLS) {
        throw new ClusterError(
          "overloaded",
          `Cannot accept a call as ${MAX_CALLS} are waiting for the member to start: await start() before you accept requests`,
        );
      }
      const inCallerContext = captureContext();
      const abort = (): void => held.fail(signal!.reason);
      signal?.addEventListener("abort", abort);
      const waitMs = isOfCache ? Math.min(timeoutMs, this.#cacheWaitMs) : timeoutMs;
      const expire = (): void =>
        held.fail((isOfCache && this.stuckError()) || this.#timeoutError(waitMs));
      const cancel = waitMs === Infinity ? undefined : this.#clock.setTimer(waitMs, expire);
      const remove = (): void => {
        this.#calls.delete(held);
        signal?.removeEventListener("abort", abort);
        cancel?.();
      };
      const held: EarlyCall = {
        run() {
          remove();
          resolve(inCallerContext(async () => await call()));
        },
        fail(error) {
          remove();
          reject(error);
        },
      };
      this.#calls.add(held);
    });
  }

  /** Opens an iterator at its first `next()`, which waits as a call does. */
  holdIterator<T>(
    open: () => AsyncIterableIterator<T>,
    options?: CallOptions,
    timeoutMs: number = Infinity,
    isOfCache: boolean = false,
  ): AsyncIterableIterator<T> {
    const done = { done: true, value: undefined } as const;
    let opened: AsyncIterableIterator<T> | undefined;
    let isClosed = false;
    const next = async () => isClosed ? done : await (opened ??= open()).next();
    return {
      next: () =>
        this.isHolding && !isClosed ? this.hold(next, options, timeoutMs, isOfCache) : next(),
      async return() {
        isClosed = true;
        return await opened?.return?.() ?? done;
      },
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  /**
   * Makes a handle's methods wait. After the start it returns the handle itself, so calls cost nothing more.
   *
   * @param converting The methods that accept class instances in the argument before their options.
   * @param timeoutMs The handle's own limit for the wait.
   * @param isCache Tells whether the handle is that of a store with `evict`.
   */
  wrap<T extends object>(
    handle: T,
    methods: Methods<T>,
    converting: readonly (keyof T)[] = [],
    timeoutMs: number = Infinity,
    isCache: () => boolean = () => false,
  ): T {
    if (this.#phase === "ended") return handle;
    const waitMs = Math.min(timeoutMs, CALL_TIMEOUT_MS);
    const properties: PropertyDescriptorMap = Object.getOwnPropertyDescriptors(handle);
    for (const [name, kind] of Object.entries(methods)) {
      const method = properties[name]!.value;
      properties[name]!.value = (...args: CallOptions[]): unknown => {
        if (!this.isHolding) return method(...args);
        const copies = copyArguments(
          args,
          converting.includes(name as keyof T) ? Number(kind) - 1 : -1,
        );
        const call = () => method(...copies);
        if (typeof kind === "number") return this.hold(call, args[kind], waitMs, isCache());
        return this.holdIterator(call, args[0], kind === "scan" ? waitMs : Infinity, isCache());
      };
    }
    return Object.freeze(Object.defineProperties({}, properties)) as T;
  }

  #timeoutError(timeoutMs: number): ClusterError {
    const reasons = this.#reasons().join("; ");
    return new ClusterError(
      "timeout",
      `A call timed out after ${timeoutMs / 1_000} s as the member is still starting: ${reasons}`,
    );
  }
}
