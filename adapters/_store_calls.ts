/**
 * Runs an adapter's calls on its store. They wait for the member or client in order, time out, and
 * fail fast on a member that is cut off.
 *
 * @module
 */
import process from "node:process";
import type { ClientStore } from "../cluster/client/data/types.ts";
import { HostResolver } from "../cluster/member/handles/host_resolver.ts";
import type { HostInternals } from "../cluster/member/internals.ts";
import type { Cluster, StoreOptions } from "../cluster/mod.ts";
import { CALL_TIMEOUT_MS } from "../cluster/coordination/core/timing.ts";
import { ClusterError } from "../cluster/coordination/errors.ts";
import { systemClock } from "../kit/clock.ts";
import { detached } from "../kit/context.ts";
import { LogThrottle } from "../kit/logger.ts";
import { Queue } from "../kit/pure/queue.ts";
import { checkPolicy } from "../cluster/store/caller/arguments.ts";
import { timedOut } from "../cluster/store/call_timeout.ts";
import { Deadlines } from "../cluster/store/deadlines.ts";
import { CUT_OFF_TIMEOUT_MS, failoverMs, MAX_START_MS } from "../cluster/store/outages.ts";
import { EvictionClaim } from "./_eviction_claim.ts";
import { assertNoInheritedEviction, evictionCheck } from "./_evictions.ts";
import type { AdapterHost, ReadyHost } from "./_host.ts";
import type { AdapterOptions } from "./_options.ts";
import type { Caller, Engine } from "../cluster/coordination/engine.ts";
import type { ComponentKey } from "../cluster/coordination/components.ts";

const CUT_OFF_TIME: ComponentKey<() => number> = { name: "cut-off time" };

const MAX_WAITING_CALLS = 10_000;
/** A burst that a running store would accept must also fit behind a claim, which takes a few round trips. */
const MAX_HELD_CALLS = 1_000_000;
const SAMPLE_INTERVAL_MS = 500;

type Work<V, T> = (store: ClientStore<V>, signal: AbortSignal) => Promise<T>;

interface WaitingCall {
  readonly signal: AbortSignal;
  readonly storesValue: boolean;
  start(): void;
}

/** Options of {@link StoreCalls}. */
export interface StoreCallsOptions extends AdapterOptions {
  /** Whether adapters in other processes must agree on `evict` before this one stores a value. */
  readonly claimsEviction?: boolean;
}

/** Runs one adapter's calls on its store, in order and with a timeout. */
export class StoreCalls<V> {
  readonly #timeoutMs: number | undefined;
  readonly #waiting = new Queue<WaitingCall>();
  readonly #throttle = new LogThrottle(10_000);
  readonly #resolver: HostResolver<ReadyHost>;
  #name = "";
  #member: Cluster | undefined;
  #store: ClientStore<V> | undefined;
  #failure: Error | undefined;
  /** Set until it is granted. Meanwhile the store is open without its policy. */
  #claim: EvictionClaim | undefined;
  readonly #evicts: boolean;
  #context: Caller | undefined;
  #early: HostInternals["early"];
  /** When a call first waited for the member or client, by `performance.now()`. */
  #requestedMs = Infinity;
  #deadlines: Deadlines;
  #longDeadlines: Deadlines;

  /** @throws {TypeError | RangeError} When a member or client is given, and the store cannot be opened. */
  constructor(
    cluster: AdapterHost,
    action: string,
    defaultName: (host: ReadyHost) => string,
    options: StoreCallsOptions,
  ) {
    const { name, evict, maxBytes, persist, timeoutMs } = options;
    this.#timeoutMs = timeoutMs;
    this.#evicts = evict === "lru";
    const joinTimeoutMs = timeoutMs ?? CALL_TIMEOUT_MS;
    this.#deadlines = this.#longDeadlines = new Deadlines(
      systemClock(),
      joinTimeoutMs,
      (waitedMs) =>
        waitedMs < joinTimeoutMs ? this.#stuckError() : this.#joinTimeout(joinTimeoutMs),
    );
    const policy = { evict, maxBytes, persist } as StoreOptions;
    const checkEviction = evictionCheck(action, options);
    this.#resolver = new HostResolver(cluster, action, {
      attach: (host, internals) => {
        this.#name = name === undefined ? defaultName(host) : name;
        checkPolicy(policy);
        checkEviction(host, this.#name);
        this.#early = internals.early;
        this.#member = "self" in host ? host : undefined;
        this.#store = host.store<V>(this.#name, options.claimsEviction ? {} : policy);
        if (options.claimsEviction) {
          this.#claim = this.#claimOf(host, internals, action, options, policy);
        }
        internals.onStart((context) => {
          this.#attach(context);
          // An idle adapter must also end the eviction of its entries.
          if (evict === "none") this.#claim?.start();
        });
        if (this.#countWaiting() > 0) this.#claim?.start();
        this.#startWaiting();
      },
      fail: (error) => {
        // There is no logger, and perhaps no caller to tell.
        process.emitWarning(error.message);
        this.#failure = error;
        this.#startWaiting();
      },
      isWaiting: () => this.#countWaiting() > 0,
    });
    // A later refusal could only fail calls, and Keyv reports a failed read as a miss.
    if (this.#context) assertNoInheritedEviction(action, options, this.#context, this.#name);
  }

  /** The store's name; empty until the member has joined. */
  get name(): string {
    return this.#name;
  }

  /** `undefined` on a client, and until the member has joined. */
  get member(): Cluster | undefined {
    return this.#member;
  }

  /** `undefined` on a client, and until the member has started. */
  get engine(): Engine | undefined {
    return this.#member && this.#context as Engine | undefined;
  }

  /** The time by which entries expire, which is virtual with `memory()`. */
  wallMs(): number {
    const context = this.#context;
    return context === undefined ? Date.now() : context.wallMs() - context.data.clockSkewMs;
  }

  /** Converts an entry's expiry for a library, which compares it with `Date.now()`. */
  onSystemClock(time: Date): Date {
    const beforeMs = Date.now();
    const wallMs = this.wallMs();
    const nowMs = Date.now();
    const isSameClock = wallMs >= beforeMs && wallMs <= nowMs;
    return isSameClock ? time : new Date(nowMs + (time.getTime() - wallMs));
  }

  /** Calls `work` synchronously if the member has joined, so that the store sees calls in order. */
  run<T>(work: Work<V, T>): Promise<T> {
    return this.#deadlines.run((signal) => this.#start(work, signal));
  }

  /** Like {@link run}, for work that stores a value, which the adapter's claim must allow. */
  write<T>(work: Work<V, T>): Promise<T> {
    return this.#deadlines.run((signal) => this.#start(work, signal, true));
  }

  /** Like {@link run} without `timeoutMs`, for work that grows with the store. */
  runLong<T>(work: Work<V, T>): Promise<T> {
    return this.#longDeadlines.run((signal) => this.#start(work, signal));
  }

  /** Logs a failure of the cluster that need not fail the request. @throws Any other error. */
  tolerate(message: string, error: unknown): void {
    // By name, as the member may come from another copy of the package.
    const { name } = Object(error);
    if (name !== "ClusterError" && name !== "StoppedError") throw error;
    this.warn(message, error);
  }

  /** Logs a failure, at most once in 10 s for each reason. */
  warn(message: string, error: unknown): void {
    const { name, reason } = Object(error);
    const logger = this.#context?.logger;
    const nowMs = this.#context?.clock.now() ?? performance.now();
    if (logger && this.#throttle.pass(reason ?? name, nowMs) !== undefined) {
      logger.warn(message, { store: this.#name, error });
    }
  }

  #claimOf(
    host: ReadyHost,
    internals: HostInternals,
    action: string,
    options: AdapterOptions,
    policy: StoreOptions,
  ): EvictionClaim {
    return new EvictionClaim({
      ...options,
      action,
      host,
      store: this.#name,
      internals,
      onSettled: (error) => {
        if (error === undefined) {
          if (!this.#evicts || !this.#claim!.isUndecided) {
            this.#store = host.store<V>(this.#name, policy);
          }
          this.#claim = undefined;
        } else if (error instanceof TypeError) {
          // Keyv reports a failed write only as an event.
          this.warn("an adapter refuses all writes", error);
        }
        this.#startWaiting();
      },
    });
  }

  #start<T>(work: Work<V, T>, signal: AbortSignal, storesValue: boolean = false): Promise<T> {
    if (this.#failure !== undefined) throw this.#failure;
    // A client that only reads may be a script that inspects a cache.
    if (storesValue || this.#evicts || this.#member !== undefined) this.#claim?.start();
    if (this.#store !== undefined && !this.#isHeld(storesValue) && this.#countWaiting() === 0) {
      return this.#call(work, signal, storesValue);
    }
    this.#resolver.request();
    this.#requestedMs = Math.min(this.#requestedMs, performance.now());
    if (this.#countWaiting() >= MAX_HELD_CALLS) {
      throw new ClusterError(
        "overloaded",
        `Cannot use an adapter as ${MAX_HELD_CALLS} calls are waiting for its first write: make fewer at once`,
      );
    }
    if (this.#store === undefined && this.#countWaiting() >= MAX_WAITING_CALLS) {
      throw new ClusterError(
        "overloaded",
        `Cannot use an adapter as ${MAX_WAITING_CALLS} calls are waiting for createClient() or Cluster.join(): await it before you accept requests`,
      );
    }
    return new Promise((resolve) => {
      const call = async (): Promise<T> => await this.#call(work, signal, storesValue);
      this.#waiting.push({ signal, storesValue, start: () => resolve(call()) });
    });
  }

  #call<T>(work: Work<V, T>, signal: AbortSignal, storesValue: boolean): Promise<T> {
    if (this.#failure !== undefined) throw this.#failure;
    if (storesValue && this.#claim !== undefined) throw this.#claim.error;
    return work(this.#store!, signal);
  }

  #isHeld(storesValue: boolean): boolean {
    return storesValue && this.#claim?.isPending === true;
  }

  #countWaiting(): number {
    while (this.#waiting.at(0)?.signal.aborted) this.#waiting.shift();
    return this.#waiting.size;
  }

  #startWaiting(): void {
    while (this.#countWaiting() > 0 && !this.#isHeld(this.#waiting.at(0)!.storesValue)) {
      this.#waiting.shift().start();
    }
  }

  /** The error of a cache's calls once a start has taken longer than an ordinary one. */
  #stuckError(): ClusterError | undefined {
    if (!this.#evicts) return undefined;
    if (this.#store !== undefined) return this.#early?.stuckError();
    const isStuck = performance.now() - this.#requestedMs >= MAX_START_MS;
    return isStuck ? this.#joinTimeout(MAX_START_MS) : undefined;
  }

  #joinTimeout(afterMs: number): ClusterError {
    const why = this.#resolver.outage?.message ??
      "check the client's endpoints, or the member's log";
    return new ClusterError(
      "timeout",
      `A call that waited for createClient() or Cluster.join() timed out after ${afterMs} ms: ${why}`,
      { outcome: "unknown" },
    );
  }

  #attach(context: Caller): void {
    this.#context = context;
    const cutOffMs = context.components.get(CUT_OFF_TIME, () => trackCutOff(context));
    const deadlines = (timeoutMs: number): Deadlines =>
      new Deadlines(context.clock, timeoutMs, (waitedMs) => {
        const isCutOff = cutOffMs() > failoverMs(context.local);
        if (waitedMs < Math.min(timeoutMs, isCutOff ? CUT_OFF_TIMEOUT_MS : Infinity)) {
          return this.#stuckError();
        }
        if (!isCutOff) return timedOut(context, `the store "${this.#name}"`, timeoutMs);
        const seconds = Math.round(cutOffMs() / 1_000);
        return new ClusterError(
          "noMajority",
          `Cannot use the store "${this.#name}" as this member has not reached a majority for ${seconds} s: see cluster.health`,
          { outcome: "unknown" },
        );
      });
    // Without `timeoutMs` the store's own timeout applies, whose error names the cause.
    this.#deadlines = deadlines(this.#timeoutMs ?? Infinity);
    this.#longDeadlines = deadlines(Infinity);
  }
}

/** Returns a function that tells how long the member has been without a majority, in ms. */
function trackCutOff(context: Caller): () => number {
  let sinceMs: number | undefined;
  const cutOffMs = (): number => {
    const nowMs = context.clock.now();
    const isStarting = context.state.partitions.length === 0;
    sinceMs = isStarting || context.local.hasQuorum ? undefined : sinceMs ?? nowMs;
    return nowMs - (sinceMs ?? nowMs);
  };
  // The loss of the majority changes no state, so nothing notifies of it.
  let cancel: () => void;
  const sample = (): void => {
    cutOffMs();
    cancel = context.clock.setTimer(SAMPLE_INTERVAL_MS, sample);
  };
  detached(sample);
  context.calls.onStop(() => cancel());
  return cutOffMs;
}
