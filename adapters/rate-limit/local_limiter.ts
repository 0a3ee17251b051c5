/**
 * Drives {@link LocalCounts} on the application side of a member.
 *
 * @module
 */
import { hasFeature } from "../../coordination/core/features.ts";
import { LeaseTime } from "../../coordination/core/sessions/lease.ts";
import type { Engine } from "../../coordination/engine.ts";
import type { ServiceKey } from "../../coordination/services.ts";
import { detached } from "../../kit/context.ts";
import { IN_WINDOW } from "../../store/client/arguments.ts";
import type { CountedWindow } from "../../store/core/window_count.ts";
import type { StoreCalls } from "../_store_calls.ts";
import { type Batch, LocalCounts, type LocalHit } from "./core/local_counts.ts";

const LOCAL_LIMITERS: ServiceKey<Map<string, LocalLimiter>> = { name: "local limiters" };

const SWEEP_INTERVAL_MS = 500;
/** An upper bound on a window, in windows of a member whose clock drifts. */
const DRIFTED_WINDOWS = 1.2;

/** The settings of a limiter with a tolerance. */
export interface LocalLimiterOptions {
  readonly limit: number;
  readonly windowMs: number;
  /** How many requests beyond the limit all members together may pass. */
  readonly excess: number;
  readonly confirm: "all" | "leader";
}

/** See the module. */
export class LocalLimiter {
  readonly #engine: Engine;
  readonly #calls: StoreCalls<number>;
  readonly #options: LocalLimiterOptions;
  readonly #counts: LocalCounts;
  readonly #time = new LeaseTime();
  /** Until then, a window may be older than this process. */
  readonly #inheritsUntilMs: number;
  /** Members that have left still count, until the windows in which they had a share have ended. */
  #memberCount = 0;
  #memberCountUntilMs = Infinity;
  #lastMemberCount = 0;
  #share = 0;
  #batchesInFlight = 0;
  #cancelSweep: (() => void) | undefined;
  #isStopping = false;

  /** Equal limiters of one member have one share. */
  static of(engine: Engine, calls: StoreCalls<number>, options: LocalLimiterOptions): LocalLimiter {
    const limiters = engine.services.get(LOCAL_LIMITERS, () => new Map<string, LocalLimiter>());
    const id = JSON.stringify([calls.name, options]);
    if (!limiters.has(id)) limiters.set(id, new LocalLimiter(engine, calls, options));
    return limiters.get(id)!;
  }

  private constructor(engine: Engine, calls: StoreCalls<number>, options: LocalLimiterOptions) {
    this.#engine = engine;
    this.#calls = calls;
    this.#options = options;
    this.#counts = new LocalCounts({ ...options, send: (batch) => this.#send(batch) });
    this.#inheritsUntilMs = this.#nowMs() + DRIFTED_WINDOWS * options.windowMs;
    const stop = (): void => {
      this.#isStopping = true;
      this.#updateShare();
    };
    engine.watchers.subscribe(() => this.#updateShare(), () => {});
    engine.shutdown.add("handlers", { stop, isRunning: () => this.#batchesInFlight > 0 });
    engine.calls.onStop(() => {
      this.#cancelSweep?.();
      this.#counts.clear();
      stop();
    });
    this.#updateShare();
  }

  /** Counts a request. The result is `undefined` if the leader must count it. */
  hit(key: string): LocalHit | undefined | Promise<LocalHit | undefined> {
    if (!this.#hasShare()) return undefined;
    const wallMs = this.#engine.wallMs();
    const nowMs = this.#nowMs(wallMs);
    if (nowMs >= this.#inheritsUntilMs || this.#counts.has(key)) {
      return this.#count(key, nowMs, wallMs, false);
    }
    // Otherwise each restart would give a client that is over its limit a new share.
    return this.#calls.run((store, signal) => store.get(key, { signal })).then((count = 0) => {
      if (!this.#hasShare()) return undefined;
      return this.#count(key, this.#nowMs(), this.#engine.wallMs(), count >= this.#options.limit);
    });
  }

  /** See {@link LocalCounts.takeBack}. */
  takeBack(key: string): boolean {
    return this.#counts.takeBack(key, this.#nowMs());
  }

  /** See {@link LocalCounts.unsent}. */
  unsent(key: string, endMs: number): number {
    return this.#counts.unsent(key, endMs);
  }

  delete(key: string): void {
    this.#counts.delete(key);
  }

  clear(): void {
    this.#counts.clear();
  }

  /** A member without a lease may have been evicted, and the others then divide its share. */
  #hasShare(): boolean {
    if (this.#engine.shutdown.hasBegun) this.#updateShare();
    return this.#share > 0 && this.#engine.local.holdsLease;
  }

  #count(key: string, nowMs: number, wallMs: number, isAtLimit: boolean): LocalHit | undefined {
    if (nowMs >= this.#memberCountUntilMs) this.#updateShare();
    this.#cancelSweep ??= this.#scheduleSweep();
    return this.#counts.hit(key, nowMs, wallMs, isAtLimit);
  }

  #nowMs(wallMs: number = this.#engine.wallMs()): number {
    return this.#time.at({ monotonicMs: this.#engine.clock.now(), wallMs });
  }

  #updateShare(): void {
    const { state, data, shutdown } = this.#engine;
    const { excess, windowMs } = this.#options;
    const nowMs = this.#nowMs();
    if (state.members.length >= this.#memberCount || nowMs >= this.#memberCountUntilMs) {
      this.#memberCount = state.members.length;
      this.#memberCountUntilMs = Infinity;
    } else if (state.members.length !== this.#lastMemberCount) {
      this.#memberCountUntilMs = nowMs + DRIFTED_WINDOWS * windowMs;
    }
    this.#lastMemberCount = state.members.length;
    const isAllowed = hasFeature(data, "windowCounts") && !shutdown.hasBegun && !this.#isStopping;
    this.#share = isAllowed && this.#memberCount > 0 ? Math.floor(excess / this.#memberCount) : 0;
    this.#counts.setShare(this.#share, nowMs);
  }

  #scheduleSweep(): () => void {
    return detached(() =>
      this.#engine.clock.setTimer(SWEEP_INTERVAL_MS, () => {
        this.#updateShare();
        this.#counts.sweep(this.#nowMs());
        this.#cancelSweep = this.#counts.size > 0 ? this.#scheduleSweep() : undefined;
      })
    );
  }

  #send(batch: Batch): void {
    const { windowMs: ttlMs, confirm } = this.#options;
    const settle = (window: CountedWindow | null | undefined): void => {
      this.#batchesInFlight--;
      this.#counts.settle(batch, window, this.#nowMs());
    };
    this.#batchesInFlight++;
    this.#calls.run((store, signal) => {
      const options = { ttlMs, confirm, signal, [IN_WINDOW]: batch.name };
      return store.increment(batch.key, batch.hits, options) as Promise<unknown>;
    }).then((window) => settle(window as CountedWindow | null), (error) => {
      settle(undefined);
      this.#calls.warn("a rate limiter could not send its counts", error);
    });
  }
}
