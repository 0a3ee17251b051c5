/**
 * Drives {@link LocalCounts} on the application side of a member.
 *
 * @module
 */
import { internalsOf } from "../../cluster/member/internals.ts";
import { LeaseTime } from "../../cluster/coordination/core/sessions/lease.ts";
import type { Engine } from "../../cluster/coordination/engine.ts";
import type { ComponentKey } from "../../cluster/coordination/components.ts";
import { detached } from "../../kit/context.ts";
import { AWAIT_PENDING_WRITES } from "../../cluster/store/caller/arguments.ts";
import type { CountedWindow } from "../../cluster/store/core/leader/window_count.ts";
import { StoreCalls } from "../_store_calls.ts";
import { type Batch, LocalCounts, type LocalHit } from "./core/local_counts.ts";
import { FirstBatches } from "./first_batches.ts";
import { GRANTS_STORE, ShareHolder } from "./share_holder.ts";

const LOCAL_LIMITERS: ComponentKey<Map<string, LocalLimiter>> = { name: "local limiters" };

const SWEEP_INTERVAL_MS = 1_000;
/** A limiter retires at the first of these checks that finds no open window, and no use since the last. */
const IDLE_CHECK_MS = 30_000;
/** If another member opens the window while a first batch waits, its hit keeps using the share. */
const MIN_SHARE_TO_WAIT = 8;
/** An upper bound on a window, in windows of a member whose clock drifts. */
const DRIFTED_WINDOWS = 1.2;
/** A shutdown waits this long for the next response. The grant then stays reserved, as after a crash. */
const STOP_TIMEOUT_MS = 2_000;

/** The settings of a limiter with a tolerance. */
export interface LocalLimiterOptions {
  readonly limit: number;
  readonly windowMs: number;
  /** How many requests beyond the limit all members together may pass. */
  readonly excess: number;
  readonly confirm: "all" | "leader";
}

/** Equal for limiters that divide one tolerance. It names their entry in {@link GRANTS_STORE}. */
export function limiterKey(name: string, options: LocalLimiterOptions): string {
  const { windowMs, limit, excess, confirm } = options;
  return `${name}:${windowMs}:${limit}:${excess}:${confirm}`;
}

/**
 * A limiter with a tolerance, which counts hits on this member where it may. An idle one retires: it
 * returns its grant and leaves the member, so callers must not keep it.
 */
export class LocalLimiter {
  readonly #engine: Engine;
  readonly #calls: StoreCalls<number>;
  readonly #options: LocalLimiterOptions;
  readonly #counts: LocalCounts;
  readonly #firstBatches: FirstBatches;
  readonly #holder: ShareHolder;
  readonly #time = new LeaseTime();
  /** The session that the share was granted to. */
  #session: number | undefined;
  #share = 0;
  #granted = 0;
  /** Until then, another member may have used a part of the grant in a window that is still open. */
  #inheritsUntilMs = Infinity;
  /** Whether the share grew while there were no clients, so that each new one's count can be read instead. */
  #readsNewClients = false;
  #batchesInFlight = 0;
  #stopsByMs = Infinity;
  #isUsed = true;
  #cancelSweep: (() => void) | undefined;
  #cancelIdleCheck: () => void;
  /** Each removes a reference from the member to this limiter. */
  readonly #detachers: readonly (() => void)[];

  /** The limiter that has this {@link limiterKey}, unless it has retired. */
  static find(engine: Engine, id: string): LocalLimiter | undefined {
    return engine.components.find(LOCAL_LIMITERS)?.get(id);
  }

  /** Equal limiters of one member have one share. */
  static of(
    engine: Engine,
    calls: StoreCalls<number>,
    options: LocalLimiterOptions,
    id: string,
  ): LocalLimiter {
    const limiter = LocalLimiter.find(engine, id) ?? new LocalLimiter(engine, calls, options, id);
    limiter.#isUsed = true;
    return limiter;
  }

  private constructor(
    engine: Engine,
    calls: StoreCalls<number>,
    options: LocalLimiterOptions,
    id: string,
  ) {
    this.#engine = engine;
    this.#calls = calls;
    this.#options = options;
    this.#counts = new LocalCounts({ ...options, send: (batch) => this.#sendSoon(batch) });
    this.#firstBatches = new FirstBatches(
      engine.clock,
      options.windowMs,
      (batch) => this.#send(batch),
    );
    const holder = this.#holder = new ShareHolder({
      engine,
      calls: new StoreCalls(calls.member!, "limit requests", () => GRANTS_STORE, {
        persist: false,
      }),
      key: id,
      excess: options.excess,
      retentionMs: DRIFTED_WINDOWS * options.windowMs,
      used: () => this.#counts.used(this.#nowMs()),
      onShare: (share, session) => this.#setGranted(share, session),
    });
    const limiters = engine.components.get(LOCAL_LIMITERS, () => new Map<string, LocalLimiter>());
    limiters.set(id, this);
    this.#cancelIdleCheck = this.#scheduleIdleCheck();
    this.#detachers = [
      () => limiters.delete(id),
      engine.watchers.subscribe(() => this.#update(), () => {}),
      engine.shutdown.add("handlers", {
        stop: () => {
          this.#stopsByMs = engine.clock.now() + STOP_TIMEOUT_MS;
          holder.release();
        },
        isRunning: () =>
          (this.#batchesInFlight > 0 || holder.isChecking) && engine.clock.now() < this.#stopsByMs,
      }),
      engine.calls.onStop(() => this.#close()),
    ];
    this.#update();
  }

  /** Counts a request. The result is `undefined` if the leader must count it. */
  hit(key: string): LocalHit | undefined | Promise<LocalHit | undefined> {
    const wallMs = this.#engine.wallMs();
    const nowMs = this.#nowMs(wallMs);
    this.#holder.checkIfDue(nowMs);
    if (this.#readsNewClients && nowMs >= this.#inheritsUntilMs) this.#updateShare(nowMs);
    this.flush(key);
    if (!this.#hasShare()) return undefined;
    if (!this.#readsNewClients || this.#counts.has(key)) {
      return this.#count(key, nowMs, wallMs, false);
    }
    return this.#countAfterRead(key);
  }

  /** Call before reading the leader's count. */
  flush(key: string): void {
    this.#firstBatches.flush(key);
  }

  /** See {@link LocalCounts.takeBack}. */
  takeBack(key: string): boolean {
    this.flush(key);
    return this.#counts.takeBack(key, this.#nowMs());
  }

  /** See {@link LocalCounts.unsent}. */
  unsent(key: string, endMs: number): number {
    return this.#counts.unsent(key, endMs);
  }

  delete(key: string): void {
    this.flush(key);
    this.#counts.delete(key);
  }

  clear(): void {
    this.#firstBatches.flushAll();
    this.#counts.clear();
  }

  /** A member without a lease may have been evicted, and its grant then expires. */
  #hasShare(): boolean {
    const { shutdown, local } = this.#engine;
    if (shutdown.hasBegun) this.#holder.release();
    return this.#share > 0 && local.holdsLease && local.session === this.#session;
  }

  /** Otherwise each restart would give a client that is over its limit a new share. */
  async #countAfterRead(key: string): Promise<LocalHit | undefined> {
    const { limit, confirm } = this.#options;
    const inheritsUntilMs = this.#inheritsUntilMs;
    // Only the leader knows the counts that it has not replicated yet.
    const exact = confirm === "leader" && { from: confirm, [AWAIT_PENDING_WRITES]: true };
    const count = await this.#calls.run((store, signal) => store.get(key, { signal, ...exact }));
    this.flush(key);
    if (!this.#hasShare() || inheritsUntilMs !== this.#inheritsUntilMs) return undefined;
    return this.#count(key, this.#nowMs(), this.#engine.wallMs(), (count ?? 0) >= limit);
  }

  #count(key: string, nowMs: number, wallMs: number, isAtLimit: boolean): LocalHit | undefined {
    this.#cancelSweep ??= this.#scheduleSweep();
    return this.#counts.hit(key, nowMs, wallMs - this.#engine.data.clockSkewMs, isAtLimit);
  }

  #nowMs(wallMs: number = this.#engine.wallMs()): number {
    return this.#time.at({ monotonicMs: this.#engine.clock.now(), wallMs });
  }

  #update(): void {
    if (this.#engine.shutdown.hasBegun) this.#holder.release();
    else this.#holder.update();
  }

  #setGranted(granted: number, session: number): void {
    const nowMs = this.#nowMs();
    if (granted < this.#granted || session !== this.#session) this.#firstBatches.flushAll();
    if (session !== this.#session) {
      // The grant of the earlier session still covers these hits.
      this.#counts.setShare(this.#share = this.#granted = 0, nowMs);
      this.#counts.clear();
      this.#session = session;
    }
    if (granted > this.#granted) {
      this.#inheritsUntilMs = nowMs + DRIFTED_WINDOWS * this.#options.windowMs;
      if (this.#counts.size === 0) [this.#share, this.#readsNewClients] = [granted, true];
    }
    this.#granted = granted;
    this.#updateShare(nowMs);
  }

  #updateShare(nowMs: number): void {
    const isInheriting = nowMs < this.#inheritsUntilMs;
    this.#readsNewClients &&= isInheriting;
    this.#share = isInheriting ? Math.min(this.#share, this.#granted) : this.#granted;
    this.#counts.setShare(this.#share, nowMs);
  }

  /** The table keeps each client while its window may be open, so an empty one needs no grant. */
  #scheduleIdleCheck(): () => void {
    return detached(() =>
      this.#engine.clock.setTimer(IDLE_CHECK_MS, () => {
        if (this.#isUsed || this.#counts.size > 0 || this.#batchesInFlight > 0) {
          this.#isUsed = false;
          this.#cancelIdleCheck = this.#scheduleIdleCheck();
          return;
        }
        this.#holder.retire(() => {
          this.#close();
          for (const detach of this.#detachers) detach();
        });
      })
    );
  }

  #close(): void {
    this.#holder.close();
    this.#firstBatches.close();
    this.#cancelSweep?.();
    this.#cancelIdleCheck();
    this.#counts.clear();
    this.#share = 0;
  }

  #scheduleSweep(): () => void {
    return detached(() =>
      this.#engine.clock.setTimer(SWEEP_INTERVAL_MS, () => {
        const nowMs = this.#nowMs();
        this.#updateShare(nowMs);
        this.#counts.sweep(nowMs);
        this.#cancelSweep = this.#counts.size > 0 ? this.#scheduleSweep() : undefined;
      })
    );
  }

  #sendSoon(batch: Batch): void {
    const [, isProposed] = batch.name;
    if (isProposed && batch.hits > 0 && this.#share >= MIN_SHARE_TO_WAIT) {
      this.#firstBatches.add(batch);
    } else this.#send(batch);
  }

  #send(batch: Batch): void {
    const { windowMs, confirm } = this.#options;
    const { key, hits, name } = batch;
    const calls = this.#calls;
    const settle = (window: CountedWindow | null | undefined): void => {
      this.#counts.settle(batch, window, this.#nowMs());
      if (this.#stopsByMs < Infinity) this.#stopsByMs = this.#engine.clock.now() + STOP_TIMEOUT_MS;
      if (--this.#batchesInFlight === 0 && this.#engine.shutdown.hasBegun) this.#holder.check();
    };
    this.#batchesInFlight++;
    calls.run(async (_, signal) =>
      await internalsOf(calls.member!, "limit requests").countInWindow(this.#engine, {
        store: calls.name,
        partition: calls.member!.partition(key),
        key,
        hits,
        name,
        windowMs,
        leaderOnly: confirm === "leader",
        signal,
      })
    ).then(settle, (error) => {
      settle(undefined);
      calls.warn("a rate limiter could not send its counts", error);
    });
  }
}
