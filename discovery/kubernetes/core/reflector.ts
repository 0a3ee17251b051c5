/**
 * When to list, when to watch and when to wait: keeps a copy of a Service's slices for as long as somebody asks for it.
 *
 * @module
 */
import type { Prng } from "../../../kit/pure/prng.ts";
import type { Slice } from "./slices.ts";

/** Why a request gave nothing. */
export interface Trouble {
  readonly message: string;
  /** Of HTTP; `undefined`: no answer came, or half of one. */
  readonly status?: number | undefined;
  readonly retryAfterMs?: number | undefined;
}

/** What happens. */
export type ReflectorInput =
  | { readonly type: "asked" }
  | { readonly type: "listed"; readonly slices: readonly Slice[]; readonly version: string }
  | { readonly type: "watching" }
  | { readonly type: "event"; readonly kind: unknown; readonly slice: Slice }
  | { readonly type: "ended" }
  | { readonly type: "failed"; readonly trouble: Trouble }
  | { readonly type: "timeout" };

/** Each takes the place of the request that is under way. */
export type ReflectorEffect =
  | { readonly type: "list" }
  | { readonly type: "watch"; readonly version: string; readonly timeoutSeconds: number }
  | { readonly type: "rest" };

/** Short, as a quiet watch and a dead connection look alike. */
const WATCH_SECONDS = 30;
const ANSWER_MS = 5_000;
/** Nobody asked for so long: the watch ends, and the next question is a list. */
const IDLE_MS = 10_000;
const FIRST_BACKOFF_MS = 800;
const MOST_BACKOFF_MS = 30_000;
/** Failures that are so far apart have nothing to do with each other. */
const FORGIVEN_MS = 120_000;

/** The slices of one Service. */
export class Reflector {
  readonly #random: Prng;
  #slices: Map<unknown, Slice> | undefined;
  #version: string | undefined;
  #trouble: Trouble | undefined;
  #doing: ReflectorEffect["type"] = "rest";
  /** The limit of the request, or the end of the rest. */
  #untilMs: number = -Infinity;
  /** A watch that ends before this, and told nothing, has failed. */
  #soundFromMs = 0;
  #idleAtMs: number = Infinity;
  #failedMs: number = -Infinity;
  #failures = 0;

  constructor(random: Prng) {
    this.#random = random;
  }

  /** The last that were known; `undefined`: there never was a list. */
  get slices(): Iterable<Slice> | undefined {
    return this.#slices?.values();
  }

  /** Why they may be old. */
  get trouble(): Trouble | undefined {
    return this.#trouble;
  }

  /** Whether a list is under way, which is worth waiting for. */
  get listing(): boolean {
    return this.#doing === "list";
  }

  get deadline(): number {
    return this.#idleAtMs === Infinity ? Infinity : Math.min(this.#untilMs, this.#idleAtMs);
  }

  step(input: ReflectorInput, now: number): readonly ReflectorEffect[] {
    switch (input.type) {
      case "asked":
        this.#idleAtMs = now + IDLE_MS;
        return this.#doing === "rest" && now >= this.#untilMs ? this.#request(now) : [];
      case "listed":
        this.#slices = new Map(input.slices.map((slice) => [slice.metadata?.name, slice]));
        this.#version = input.version;
        this.#trouble = undefined;
        return this.#request(now);
      case "watching":
        this.#trouble = undefined;
        this.#untilMs = now + WATCH_SECONDS * 1_000 + ANSWER_MS;
        return [];
      case "event":
        this.#take(input.kind, input.slice);
        return [];
      case "ended":
        return now >= this.#soundFromMs
          ? this.#request(now)
          : this.#fail({ status: 200, message: "the API server ends watches at once" }, now);
      case "failed":
        return this.#fail(input.trouble, now);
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
    this.#soundFromMs = -Infinity;
  }

  #request(now: number): readonly ReflectorEffect[] {
    const version = this.#version;
    const effect: ReflectorEffect = version === undefined
      ? { type: "list" }
      : { type: "watch", version, timeoutSeconds: WATCH_SECONDS };
    this.#doing = effect.type;
    this.#untilMs = now + ANSWER_MS;
    this.#soundFromMs = now + 1_000;
    return [effect];
  }

  #expire(now: number): readonly ReflectorEffect[] {
    if (now < this.#idleAtMs) {
      return this.#doing === "rest"
        ? this.#request(now)
        : this.#fail({ message: "the API server is silent: may this pod reach it?" }, now);
    }
    if (this.#doing !== "rest") this.#untilMs = now;
    this.#doing = "rest";
    this.#idleAtMs = Infinity;
    this.#version = undefined;
    return [{ type: "rest" }];
  }

  #fail(trouble: Trouble, now: number): readonly ReflectorEffect[] {
    const { status, retryAfterMs = 0 } = trouble;
    if (now - this.#failedMs > FORGIVEN_MS) this.#failures = 0;
    this.#failedMs = now;
    const backoffMs = Math.min(MOST_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** this.#failures++);
    // A server that is away or busy still has the events, and should not get lists from all pods when it is back.
    if (status !== undefined && status !== 429 && status !== 503) this.#version = undefined;
    if (status === 410 && this.#failures === 1) return this.#request(now);
    this.#trouble = trouble;
    this.#doing = "rest";
    this.#untilMs = now +
      Math.max(Math.min(retryAfterMs, FORGIVEN_MS), backoffMs * (1 + this.#random()));
    return [{ type: "rest" }];
  }
}
