/**
 * The time of one call: it ends by its limit, by its caller, or with the client.
 *
 * @module
 */
import { ClusterError } from "../coordination/errors.ts";
import type { Member } from "../coordination/view.ts";
import { assertInteger } from "../kit/pure/options.ts";
import { StoppedError } from "../kit/stopped_error.ts";
import { timeout } from "../kit/timeout.ts";
import type { Cache, Source } from "./cache.ts";
import { MOST_MS, type Settings } from "./options.ts";

/** Calls are looked through at most so often. */
const LOOK_MS = 5;

/** What one try is told. */
export interface Attempt {
  /** Aborts when the answer is not waited for any more; never after it has come. */
  readonly signal: AbortSignal;
}

/** Your call to one member. */
export type MemberCall<R> = (member: Member, attempt: Attempt) => R | PromiseLike<R>;

/** Options of all that a client waits for. */
export interface TimedOptions {
  /** For all of it, in whole milliseconds. @default {10000} or the client's */
  readonly timeoutMs?: number;
  /** Ends the waiting; the promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** What calls need of their client. */
export interface Parts {
  readonly settings: Settings;
  readonly cache: Cache;
  readonly source: Source;
  readonly scopes: Scopes;
}

/** A signal costs more than the rest of a call, so it is made when asked for. */
class Step implements Attempt {
  #abort: AbortController | undefined;
  readonly #reject: (reason: unknown) => void;

  constructor(reject: (reason: unknown) => void) {
    this.#reject = reject;
  }

  get signal(): AbortSignal {
    return (this.#abort ??= new AbortController()).signal;
  }

  fail(reason: unknown): void {
    this.#reject(reason);
    (this.#abort ??= new AbortController()).abort(reason);
  }
}

/** Runs the steps of one call, and stops waiting for them in time, whether or not they heed their signal. */
export class Scope {
  /** With the name of the member whose end ends each. */
  readonly #steps = new Map<Step, string | undefined>();
  readonly #scopes: Scopes;
  readonly #signal: AbortSignal | undefined;
  #reason: unknown;
  /** Why it has ended. */
  ended: "late" | "stopped" | undefined;
  readonly timeoutMs: number;
  readonly deadlineMs: number;

  constructor(
    { settings, scopes }: Parts,
    { timeoutMs = settings.timeoutMs, signal }: TimedOptions,
  ) {
    assertInteger("call", "timeoutMs", timeoutMs, MOST_MS);
    signal?.throwIfAborted();
    signal?.addEventListener("abort", this);
    this.#signal = signal;
    this.#scopes = scopes;
    this.timeoutMs = timeoutMs;
    this.deadlineMs = performance.now() + timeoutMs;
    scopes.add(this);
  }

  /** The caller's signal has aborted. */
  handleEvent(): void {
    this.end("stopped", this.#signal!.reason);
  }

  /** Must be called when the call is over. */
  dispose(): void {
    this.#signal?.removeEventListener("abort", this);
    this.#scopes.delete(this);
  }

  /** @param whileLives The step is given up when this member is down. */
  run<R>(act: (attempt: Attempt) => R | PromiseLike<R>, whileLives?: string): Promise<R> {
    return new Promise((resolve, reject) => {
      if (this.ended !== undefined) return reject(this.#reason);
      const step = new Step(reject);
      this.#steps.set(step, whileLives);
      Promise.resolve(act(step)).then((value) => {
        this.#steps.delete(step);
        resolve(value);
      }, (error) => {
        this.#steps.delete(step);
        reject(error);
      });
    });
  }

  /** Gives up steps whose member is down. */
  leaveTheDead(members: readonly Member[]): void {
    for (const [step, name] of this.#steps) {
      if (name === undefined || members.some((one) => one.live && one.name === name)) continue;
      this.#steps.delete(step);
      step.fail(new ClusterError("unreachable", "it is down", { outcome: "unknown" }));
    }
  }

  /** Gives up all steps. */
  end(why: "late" | "stopped", reason: unknown): void {
    if (this.ended !== undefined) return;
    this.ended = why;
    this.#reason = reason;
    for (const step of this.#steps.keys()) step.fail(reason);
  }
}

/** The calls under way of one client. They share one timer, which calls that end in time never touch. */
export class Scopes {
  readonly #open = new Set<Scope>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #dueMs = Infinity;
  #closed = false;

  constructor(cache: Cache) {
    cache.watchers.subscribe(() => {
      for (const scope of this.#open) scope.leaveTheDead(cache.view.members);
    }, () => {
      this.#closed = true;
      clearTimeout(this.#timer);
      for (const scope of this.#open) scope.end("stopped", new StoppedError("finish the call"));
    });
  }

  add(scope: Scope): void {
    if (this.#closed) return scope.end("stopped", new StoppedError("call"));
    this.#open.add(scope);
    this.#lookAt(scope.deadlineMs);
  }

  delete(scope: Scope): void {
    this.#open.delete(scope);
  }

  #lookAt(dueMs: number): void {
    if (dueMs >= this.#dueMs || this.#closed) return;
    clearTimeout(this.#timer);
    this.#dueMs = dueMs;
    this.#timer = timeout(Math.max(LOOK_MS, dueMs - performance.now()), () => this.#endTheLate());
  }

  #endTheLate(): void {
    const nowMs = performance.now();
    this.#dueMs = Infinity;
    for (const scope of this.#open) {
      if (scope.deadlineMs > nowMs) this.#lookAt(scope.deadlineMs);
      else {scope.end(
          "late",
          new ClusterError("timeout", `no answer within ${scope.timeoutMs} ms`, {
            outcome: "unknown",
          }),
        );}
    }
  }
}
