/**
 * The lifetime of a call, which ends on timeout, on abort, or when the client closes.
 *
 * @module
 */
import { ClusterError } from "../coordination/errors.ts";
import type { Member } from "../coordination/view.ts";
import type { directFetch } from "../member/routing/direct_fetch.ts";
import type { Clock } from "../../kit/clock.ts";
import { assertInteger } from "../../kit/pure/options.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import { timeout } from "../../kit/scheduling/system_timeouts.ts";
import type { Cache, Source } from "./cache.ts";
import { MAX_TIMEOUT_MS, type Settings } from "./options.ts";

/** The shortest interval between deadline checks. */
const TIMER_RESOLUTION_MS = 5;
/** It is smaller than the system clock, for the browser's bundle. */
const PLAIN_CLOCK: Clock = {
  now: () => performance.now(),
  setTimer(afterMs, fire) {
    const timer = timeout(afterMs, fire);
    return () => clearTimeout(timer);
  },
};

/** The context of one attempt. */
export interface Attempt {
  /** Aborts when the attempt is abandoned; never after it has completed. */
  readonly signal: AbortSignal;
}

/** Your call to one member. */
export type MemberCall<R> = (member: Member, attempt: Attempt) => R | PromiseLike<R>;

/** Options of every asynchronous client operation. */
export interface TimedOptions {
  /** The total timeout, in whole milliseconds. @default {10000} or the client's */
  readonly timeoutMs?: number;
  /** Ends the waiting; the promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** What calls need of their client. */
export interface ClientContext {
  readonly settings: Settings;
  readonly cache: Cache;
  readonly source: Source;
  readonly scopes: Scopes;
  /** A client with `tls` has it. It is passed in so that browser bundles, which refuse `tls`, omit it. */
  readonly directFetch?: typeof directFetch | undefined;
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
  /** The running steps, each with the member whose failure aborts it. */
  readonly #steps = new Map<Step, string | undefined>();
  readonly #scopes: Scopes;
  readonly #signal: AbortSignal | undefined;
  #reason: unknown;
  /** Why it has ended. */
  ended: "timeout" | "stopped" | undefined;
  readonly timeoutMs: number;
  readonly deadlineMs: number;

  constructor(
    { settings, scopes }: ClientContext,
    { timeoutMs = settings.timeoutMs, signal }: TimedOptions,
  ) {
    assertInteger("call", "timeoutMs", timeoutMs, MAX_TIMEOUT_MS);
    signal?.throwIfAborted();
    signal?.addEventListener("abort", this);
    this.#signal = signal;
    this.#scopes = scopes;
    this.timeoutMs = timeoutMs;
    this.deadlineMs = scopes.clock.now() + timeoutMs;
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

  /** @param memberName The step is aborted when this member is down. */
  run<R>(act: (attempt: Attempt) => R | PromiseLike<R>, memberName?: string): Promise<R> {
    return new Promise((resolve, reject) => {
      if (this.ended !== undefined) return reject(this.#reason);
      const step = new Step(reject);
      this.#steps.set(step, memberName);
      Promise.resolve(act(step)).then((value) => {
        this.#steps.delete(step);
        resolve(value);
      }, (error) => {
        this.#steps.delete(step);
        reject(error);
      });
    });
  }

  /** Aborts steps whose member is down. */
  abortDownMembers(members: readonly Member[]): void {
    for (const [step, name] of this.#steps) {
      if (name === undefined || members.some((one) => one.live && one.name === name)) continue;
      this.#steps.delete(step);
      step.fail(new ClusterError("unreachable", "it is down", { outcome: "unknown" }));
    }
  }

  /** Aborts all steps. */
  end(why: "timeout" | "stopped", reason: unknown): void {
    if (this.ended !== undefined) return;
    this.ended = why;
    this.#reason = reason;
    for (const step of this.#steps.keys()) step.fail(reason);
  }
}

/** The calls under way of one client. They share one timer, which calls that end in time never touch. */
export class Scopes {
  readonly #open = new Set<Scope>();
  readonly clock: Clock;
  #cancelTimer: (() => void) | undefined;
  #dueMs = Infinity;
  #closed = false;

  constructor(cache: Cache, clock: Clock = PLAIN_CLOCK) {
    this.clock = clock;
    cache.watchers.subscribe(() => {
      for (const scope of this.#open) scope.abortDownMembers(cache.view.members);
    }, () => {
      this.#closed = true;
      this.#cancelTimer?.();
      for (const scope of this.#open) scope.end("stopped", new StoppedError("finish the call"));
    });
  }

  add(scope: Scope): void {
    if (this.#closed) return scope.end("stopped", new StoppedError("call"));
    this.#open.add(scope);
    this.#schedule(scope.deadlineMs);
  }

  delete(scope: Scope): void {
    this.#open.delete(scope);
  }

  #schedule(dueMs: number): void {
    if (dueMs >= this.#dueMs || this.#closed) return;
    this.#cancelTimer?.();
    this.#dueMs = dueMs;
    this.#cancelTimer = this.clock.setTimer(
      Math.max(TIMER_RESOLUTION_MS, dueMs - this.clock.now()),
      () => this.#expire(),
    );
  }

  #expire(): void {
    const nowMs = this.clock.now();
    this.#dueMs = Infinity;
    for (const scope of this.#open) {
      if (scope.deadlineMs > nowMs) this.#schedule(scope.deadlineMs);
      else {
        scope.end(
          "timeout",
          new ClusterError("timeout", `no answer within ${scope.timeoutMs} ms`, {
            outcome: "unknown",
          }),
        );
      }
    }
  }
}
