/**
 * Runs an adapter's calls on its store. They wait for the member or client in order, time out, and
 * fail fast on a member that is cut off.
 *
 * @module
 */
import process from "node:process";
import type { ClientStore } from "../cluster/client/data/types.ts";
import { HostResolver } from "../cluster/member/handles/host_resolver.ts";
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
import { CUT_OFF_TIMEOUT_MS, failoverMs } from "../cluster/store/outages.ts";
import { assertNoInheritedEviction, evictionCheck } from "./_evictions.ts";
import type { AdapterHost, ReadyHost } from "./_host.ts";
import type { AdapterOptions } from "./_options.ts";
import type { Caller, Engine } from "../cluster/coordination/engine.ts";
import type { ComponentKey } from "../cluster/coordination/components.ts";

const CUT_OFF_TIME: ComponentKey<() => number> = { name: "cut-off time" };

const MAX_WAITING_CALLS = 10_000;
const SAMPLE_INTERVAL_MS = 500;

type Work<V, T> = (store: ClientStore<V>, signal: AbortSignal) => Promise<T>;

/** Runs one adapter's calls on its store, in order and with a timeout. */
export class StoreCalls<V> {
  readonly #timeoutMs: number | undefined;
  readonly #waiting = new Queue<{ readonly signal: AbortSignal; start(): void }>();
  readonly #throttle = new LogThrottle(10_000);
  readonly #resolver: HostResolver<ReadyHost>;
  #name = "";
  #member: Cluster | undefined;
  #store: ClientStore<V> | undefined;
  #failure: Error | undefined;
  #context: Caller | undefined;
  #deadlines: Deadlines;
  #longDeadlines: Deadlines;

  /** @throws {TypeError | RangeError} When a member or client is given, and the store cannot be opened. */
  constructor(
    cluster: AdapterHost,
    action: string,
    defaultName: (host: ReadyHost) => string,
    options: AdapterOptions,
  ) {
    const { name, evict, maxBytes, persist, timeoutMs } = options;
    this.#timeoutMs = timeoutMs;
    const joinTimeoutMs = timeoutMs ?? CALL_TIMEOUT_MS;
    this.#deadlines = this.#longDeadlines = systemDeadlines(joinTimeoutMs, () => {
      const why = this.#resolver.outage?.message ??
        "check the client's endpoints, or the member's log";
      return `A call that waited for createClient() or Cluster.join() timed out after ${joinTimeoutMs} ms: ${why}`;
    });
    const policy = { evict, maxBytes, persist } as StoreOptions;
    const checkEviction = evictionCheck(action, options);
    this.#resolver = new HostResolver(cluster, action, {
      attach: (host, { onStart }) => {
        this.#name = name === undefined ? defaultName(host) : name;
        checkPolicy(policy);
        checkEviction(host, this.#name);
        this.#member = "self" in host ? host : undefined;
        this.#store = host.store<V>(this.#name, policy);
        onStart((context) => this.#attach(context));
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

  #start<T>(work: Work<V, T>, signal: AbortSignal): Promise<T> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#store !== undefined) return work(this.#store, signal);
    this.#resolver.request();
    if (this.#countWaiting() >= MAX_WAITING_CALLS) {
      throw new ClusterError(
        "overloaded",
        `Cannot use an adapter as ${MAX_WAITING_CALLS} calls are waiting for createClient() or Cluster.join(): await it before you accept requests`,
      );
    }
    return new Promise((resolve) => {
      const call = async (): Promise<T> => await this.#start(work, signal);
      this.#waiting.push({ signal, start: () => resolve(call()) });
    });
  }

  #countWaiting(): number {
    while (this.#waiting.at(0)?.signal.aborted) this.#waiting.shift();
    return this.#waiting.size;
  }

  #startWaiting(): void {
    while (this.#waiting.size > 0) {
      const { signal, start } = this.#waiting.shift();
      if (!signal.aborted) start();
    }
  }

  #attach(context: Caller): void {
    this.#context = context;
    const cutOffMs = context.components.get(CUT_OFF_TIME, () => trackCutOff(context));
    const deadlines = (timeoutMs: number): Deadlines =>
      new Deadlines(context.clock, timeoutMs, (waitedMs) => {
        const isCutOff = cutOffMs() > failoverMs(context.local);
        if (waitedMs < Math.min(timeoutMs, isCutOff ? CUT_OFF_TIMEOUT_MS : Infinity)) return;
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

function systemDeadlines(timeoutMs: number, message: () => string): Deadlines {
  return new Deadlines(systemClock(), timeoutMs, (waitedMs) => {
    if (waitedMs < timeoutMs) return;
    return new ClusterError("timeout", message(), { outcome: "unknown" });
  });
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
