/**
 * Runs an adapter's calls on its store. They wait for a pending join in order, time out, and fail
 * fast on a member that is cut off.
 *
 * @module
 */
import { internalsOf } from "../cluster/internals.ts";
import type { Cluster, Store, StoreOptions } from "../cluster/mod.ts";
import { ClusterError } from "../coordination/errors.ts";
import { levelOf } from "../coordination/protocol.ts";
import { systemClock } from "../kit/clock.ts";
import { detached } from "../kit/context.ts";
import { LogThrottle } from "../kit/logger.ts";
import { Queue } from "../kit/pure/queue.ts";
import { Deadlines } from "./_deadlines.ts";
import { type ClusterOrPromise, whenJoined } from "./_join.ts";
import type { AdapterOptions } from "./_options.ts";
import type { Engine } from "../coordination/engine.ts";
import type { ServiceKey } from "../coordination/services.ts";

const CUT_OFF_TIME: ServiceKey<() => number> = { name: "cut-off time" };

const DEFAULT_JOIN_TIMEOUT_MS = 30_000;
const MAX_WAITING_CALLS = 10_000;
/** With a short lease, an election on busy machines can outlast two leases. */
const MIN_FAILOVER_MS = 5_000;
/** Not 0, since a member without a majority may still reach a key's leader. */
const CUT_OFF_TIMEOUT_MS = 50;
const SAMPLE_INTERVAL_MS = 500;
/** Timeouts that are further apart than this are unrelated. */
const TIMEOUT_SERIES_GAP_MS = 10_000;

type Work<V, T> = (store: Store<V>, signal: AbortSignal) => Promise<T>;

/** See the module. */
export class StoreCalls<V> {
  readonly #timeoutMs: number | undefined;
  readonly #waiting = new Queue<{ readonly signal: AbortSignal; start(): void }>();
  readonly #throttle = new LogThrottle(10_000);
  #name = "";
  #member: Cluster | undefined;
  #store: Store<V> | undefined;
  #failure: Error | undefined;
  #context: Engine | undefined;
  #deadlines: Deadlines;
  #longDeadlines: Deadlines;
  #firstTimeoutMs = -Infinity;
  #lastTimeoutMs = -Infinity;

  /** @throws {TypeError | RangeError} When a member is given, and the store cannot be opened. */
  constructor(
    cluster: ClusterOrPromise,
    action: string,
    defaultName: (member: Cluster) => string,
    { name, evict, maxBytes, persist, timeoutMs }: AdapterOptions,
  ) {
    this.#timeoutMs = timeoutMs;
    this.#deadlines = this.#longDeadlines = joinDeadlines(timeoutMs ?? DEFAULT_JOIN_TIMEOUT_MS);
    whenJoined(cluster, action, (member) => {
      this.#member = member;
      this.#name = name === undefined ? defaultName(member) : name;
      this.#store = member.store<V>(this.#name, { evict, maxBytes, persist } as StoreOptions);
      internalsOf(member, action).onStart((context) => this.#attach(context));
      this.#startWaiting();
    }, (error) => {
      this.#failure = error;
      this.#startWaiting();
    });
  }

  /** The store's name; empty until the member has joined. */
  get name(): string {
    return this.#name;
  }

  /** `undefined` until the member has joined. */
  get member(): Cluster | undefined {
    return this.#member;
  }

  /** The cluster's protocol level; 0 until the member has started. */
  get level(): number {
    return this.#context === undefined ? 0 : levelOf(this.#context.state);
  }

  /** `undefined` until the member has started. */
  get engine(): Engine | undefined {
    return this.#context;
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
    const context = this.#context;
    if (context && this.#throttle.pass(reason ?? name, context.clock.now()) !== undefined) {
      context.logger.warn(message, { store: this.#name, error });
    }
  }

  #start<T>(work: Work<V, T>, signal: AbortSignal): Promise<T> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#store !== undefined) return work(this.#store, signal);
    while (this.#waiting.at(0)?.signal.aborted) this.#waiting.shift();
    if (this.#waiting.size >= MAX_WAITING_CALLS) {
      throw new ClusterError(
        "overloaded",
        `Cannot use an adapter as ${MAX_WAITING_CALLS} calls are waiting for Cluster.join(): await it before you accept requests`,
      );
    }
    return new Promise((resolve) => {
      const call = async (): Promise<T> => await this.#start(work, signal);
      this.#waiting.push({ signal, start: () => resolve(call()) });
    });
  }

  #startWaiting(): void {
    while (this.#waiting.size > 0) {
      const { signal, start } = this.#waiting.shift();
      if (!signal.aborted) start();
    }
  }

  #attach(context: Engine): void {
    this.#context = context;
    const cutOffMs = context.services.get(CUT_OFF_TIME, () => trackCutOff(context));
    const deadlines = (timeoutMs: number): Deadlines =>
      new Deadlines(context.clock, timeoutMs, (waitedMs) => {
        const isCutOff = cutOffMs() > failoverMs(context);
        if (waitedMs < Math.min(timeoutMs, isCutOff ? CUT_OFF_TIMEOUT_MS : Infinity)) return;
        if (!isCutOff) return this.#timedOut(context);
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

  /** The store sees only an abort, so timeouts that outlast a failover are reported to health here. */
  #timedOut(context: Engine): ClusterError {
    const nowMs = context.clock.now();
    if (nowMs - this.#lastTimeoutMs > TIMEOUT_SERIES_GAP_MS + this.#timeoutMs!) {
      this.#firstTimeoutMs = nowMs;
    }
    this.#lastTimeoutMs = nowMs;
    const message =
      `A call to the store "${this.#name}" timed out after ${this.#timeoutMs} ms: check the members' load and connections, or raise the adapter's 'timeoutMs'`;
    if (nowMs - this.#firstTimeoutMs > failoverMs(context)) {
      context.monitor.raise("adapter timeouts", message);
    }
    return new ClusterError("timeout", message, { outcome: "unknown" });
  }
}

function failoverMs({ local }: Engine): number {
  return Math.max(MIN_FAILOVER_MS, 2 * local.leaseMs);
}

function joinDeadlines(timeoutMs: number): Deadlines {
  return new Deadlines(systemClock(), timeoutMs, (waitedMs) => {
    if (waitedMs < timeoutMs) return;
    return new ClusterError(
      "timeout",
      `A call that waited for Cluster.join() timed out after ${timeoutMs} ms: the member's log says what it waits for`,
      { outcome: "unknown" },
    );
  });
}

/** Returns a function that tells how long the member has been without a majority, in ms. */
function trackCutOff(context: Engine): () => number {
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
