/**
 * Caches a Service's EndpointSlices by list and watch, as client-go's reflector does, for as long
 * as it is queried.
 *
 * @module
 */
import { exponentialBackoffMs } from "../../../kit/pure/backoff.ts";
import type { Prng } from "../../../kit/pure/prng.ts";
import type { Slice } from "./slices.ts";

/** The failure of a request. */
export interface RequestFailure {
  readonly message: string;
  /** The HTTP status; `undefined` if the response was missing or incomplete. */
  readonly status?: number | undefined;
  readonly retryAfterMs?: number | undefined;
}

/** A query, a result of the current request, or the deadline. */
export type ReflectorInput =
  | { readonly type: "query" }
  | { readonly type: "listed"; readonly slices: readonly Slice[]; readonly version: string }
  | { readonly type: "watching" }
  | { readonly type: "event"; readonly kind: unknown; readonly slice: Slice }
  | { readonly type: "ended" }
  | { readonly type: "failed"; readonly failure: RequestFailure }
  | { readonly type: "timeout" };

/** Each effect cancels the request in progress. */
export type ReflectorEffect =
  | { readonly type: "list" }
  | { readonly type: "watch"; readonly version: string; readonly timeoutSeconds: number }
  | { readonly type: "rest" };

/** Short, as a quiet watch and a dead connection look alike. */
const WATCH_SECONDS = 30;
const RESPONSE_TIMEOUT_MS = 5_000;
/** After this long without a query the watch ends, and the next query lists again. */
const IDLE_MS = 10_000;
const FIRST_BACKOFF_MS = 800;
const MAX_BACKOFF_MS = 30_000;
/** The backoff resets after this long without a failure. */
const BACKOFF_RESET_MS = 120_000;

/** The slices of one Service. */
export class Reflector {
  readonly #random: Prng;
  #slices: Map<unknown, Slice> | undefined;
  #version: string | undefined;
  #failure: RequestFailure | undefined;
  #activity: ReflectorEffect["type"] = "rest";
  /** The deadline of the request, or the end of the backoff. */
  #untilMs: number = -Infinity;
  /** A watch that ends before this time without an event has failed. */
  #minWatchEndMs = 0;
  #idleAtMs: number = Infinity;
  #failedMs: number = -Infinity;
  #failures = 0;

  constructor(random: Prng) {
    this.#random = random;
  }

  /** The cached slices; `undefined` before the first list. */
  get slices(): Iterable<Slice> | undefined {
    return this.#slices?.values();
  }

  /** The reason why the slices may be stale. */
  get failure(): RequestFailure | undefined {
    return this.#failure;
  }

  /** Whether a list is in progress, which a query should wait for. */
  get listing(): boolean {
    return this.#activity === "list";
  }

  get deadline(): number {
    return this.#idleAtMs === Infinity ? Infinity : Math.min(this.#untilMs, this.#idleAtMs);
  }

  step(input: ReflectorInput, now: number): readonly ReflectorEffect[] {
    switch (input.type) {
      case "query":
        this.#idleAtMs = now + IDLE_MS;
        return this.#activity === "rest" && now >= this.#untilMs ? this.#request(now) : [];
      case "listed":
        this.#slices = new Map(input.slices.map((slice) => [slice.metadata?.name, slice]));
        this.#version = input.version;
        this.#failure = undefined;
        return this.#request(now);
      case "watching":
        this.#failure = undefined;
        this.#untilMs = now + WATCH_SECONDS * 1_000 + RESPONSE_TIMEOUT_MS;
        return [];
      case "event":
        this.#take(input.kind, input.slice);
        return [];
      case "ended":
        return now >= this.#minWatchEndMs
          ? this.#request(now)
          : this.#fail({ status: 200, message: "the API server ends watches at once" }, now);
      case "failed":
        return this.#fail(input.failure, now);
      case "timeout":
        return now < this.deadline ? [] : this.#expire(now);
      default:
        return input satisfies never;
    }
  }

  #take(kind: unknown, slice: Slice): void {
    const { name, resourceVersion } = slice.metadata ?? {};
    if (kind === "ADDED" || kind === "MODIFIED") this.#slices?.set(name, slice);
    else if (kind === "DELETED") this.#slices?.delete(name);
    else if (kind !== "BOOKMARK") return;
    if (typeof resourceVersion !== "string" || resourceVersion === this.#version) return;
    this.#version = resourceVersion;
    this.#minWatchEndMs = -Infinity;
  }

  #request(now: number): readonly ReflectorEffect[] {
    const version = this.#version;
    const effect: ReflectorEffect = version === undefined
      ? { type: "list" }
      : { type: "watch", version, timeoutSeconds: WATCH_SECONDS };
    this.#activity = effect.type;
    this.#untilMs = now + RESPONSE_TIMEOUT_MS;
    this.#minWatchEndMs = now + 1_000;
    return [effect];
  }

  #expire(now: number): readonly ReflectorEffect[] {
    if (now < this.#idleAtMs) {
      return this.#activity === "rest" ? this.#request(now) : this.#fail({
        message: "the API server does not respond: check that this pod can reach it",
      }, now);
    }
    if (this.#activity !== "rest") this.#untilMs = now;
    this.#activity = "rest";
    this.#idleAtMs = Infinity;
    this.#version = undefined;
    return [{ type: "rest" }];
  }

  #fail(failure: RequestFailure, now: number): readonly ReflectorEffect[] {
    const { status, retryAfterMs = 0 } = failure;
    if (now - this.#failedMs > BACKOFF_RESET_MS) this.#failures = 0;
    this.#failedMs = now;
    const backoffMs = exponentialBackoffMs(FIRST_BACKOFF_MS, this.#failures++, MAX_BACKOFF_MS);
    // An unreachable or busy server still has the events, and should not get a list from every pod
    // when it recovers.
    if (status !== undefined && status !== 429 && status !== 503) this.#version = undefined;
    if (status === 410 && this.#failures === 1) return this.#request(now);
    this.#failure = failure;
    this.#activity = "rest";
    this.#untilMs = now +
      Math.max(Math.min(retryAfterMs, BACKOFF_RESET_MS), backoffMs * (1 + this.#random()));
    return [{ type: "rest" }];
  }
}
