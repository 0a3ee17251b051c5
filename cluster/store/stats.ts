/**
 * What the application on one member did with each store, since the member started. A handle looks
 * up its counters once, so a call only increments numbers.
 *
 * @module
 */
import { ClusterError } from "../coordination/errors.ts";
import { Durations, roundBoundsMs } from "../../kit/pure/durations.ts";
import { NamedCounters } from "../../kit/pure/named_counters.ts";
import { isGrouped } from "./core/keys.ts";

/** From 0.1 ms to the timeout of a call. */
const BOUNDS_MS = /* @__PURE__ */ roundBoundsMs(0.1, 30_000);
/** A prime, so that a loop over keys or methods is not always timed at the same step. */
const SAMPLE_EVERY_CALLS = 17;
/** Calls that are further apart are all timed. */
const SAMPLE_EVERY_MS = 10;

/** The reads, or the writes, of one store. */
export class CallStats {
  /** Calls that were started, including those that failed. */
  count: number = 0;
  /** By `ClusterError.reason`. Aborts, invalid arguments and errors of callbacks are not counted. */
  readonly failures: Map<string, number> = new Map();
  /** Of calls to a leader. Sampled: each timed call is weighted by the calls that it stands for. */
  readonly latency: Durations = new Durations(BOUNDS_MS);
  #untimed = 0;
  #sampledMs = -Infinity;

  /** The weight of `count` calls that start now in {@link latency}; 0 if they are not timed. */
  sample(nowMs: number, count: number = 1): number {
    const weight = this.#untimed += count;
    if (weight < SAMPLE_EVERY_CALLS && nowMs - this.#sampledMs < SAMPLE_EVERY_MS) return 0;
    this.#untimed = 0;
    this.#sampledMs = nowMs;
    return weight;
  }

  addFailure(error: unknown, count: number = 1): void {
    if (error instanceof ClusterError) this.addReason(error.reason, count);
  }

  addReason(reason: string, count: number): void {
    this.failures.set(reason, (this.failures.get(reason) ?? 0) + count);
  }
}

/** The counters of one store. Their sum over all members is the cluster's. */
export class StoreCounters {
  /** `get`, `entry` and `getOrSet`. */
  readonly reads: CallStats = new CallStats();
  /** Calls that change one key. */
  readonly writes: CallStats = new CallStats();
  /** Reads that found a value. */
  hits: number = 0;
  /** Reads that needed no other member. */
  localReads: number = 0;
  /** Entries that this member evicted as their leader. */
  evictions: number = 0;
}

/** The counters of a member's stores, by name. */
export class StoreStats extends NamedCounters<StoreCounters> {
  constructor() {
    super(() => new StoreCounters());
  }

  /** The counters of a key namespace; `undefined` for those of jobs, locks and objects. */
  ofNamespace(namespace: string): StoreCounters | undefined {
    return isGrouped(namespace) ? undefined : this.of(namespace.slice(0, -1));
  }
}
