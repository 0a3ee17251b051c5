/**
 * Runs user code in slices, so that many short handlers never form one long turn of the event loop.
 *
 * Calls that have piled up, as in a failover, complete together. Run at once, their handlers would
 * outlast elections and leases, and so cause the next failover.
 *
 * @module
 */
import { blankOf } from "../pure/blank.ts";
import type { Clock } from "../clock.ts";
import { ClaimGate } from "./claim_gate.ts";
import { microtask } from "./microtask.ts";
import { Queue } from "../pure/queue.ts";
import { runStep } from "../faults.ts";

/** Shorter slices let Node accept more connections than it can serve, as it accepts one in each turn. */
const SLICE_MS = 25;
/** A request takes several turns, so costly jobs start only in this first part of a slice. Cheap ones need large batches. */
const JOB_SLICE_MS = 10;
const OVERLOAD_MS = 250;
/** Workers claim less beyond this wait. A lower limit shrinks their batches, and costs throughput. */
const BEHIND_MS = 80;
/** An overload is reported once it has lasted this long, and then again at this interval. */
const REPORT_INTERVAL_MS = 1_000;
/** The mean cost follows about this many handlers. */
const COST_SAMPLES = 32;
/**
 * A handler resumes some microtasks after its result, and its cost shows only then. Costly handlers
 * therefore get this many before the next result; cheap ones get one.
 */
const COSTLY_MICROTASKS = 16;
const COSTLY_MS = 0.05;
/** The same holds for claimed jobs, which their library passes through many more promises. */
const COSTLY_JOB_MICROTASKS = 64;
const COSTLY_JOB_MS = 0.5;

/** Options of {@link Pacer}. */
export interface PacerOptions {
  readonly clock: Clock;
  /** Calls back in a later turn, after sockets were polled. */
  readonly defer: (act: () => void) => void;
  /** Called about once a second while an overload lasts, with the current wait. */
  readonly onOverload?: (waitMs: number) => void;
  /** Gets the errors of the callbacks of {@link Pacer.resume} and {@link Pacer.batch}. @default {they are thrown} */
  readonly onError?: (error: unknown) => void;
}

class Waiter {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  /** Cleared by an abort. */
  settle: ((value: never) => void) | undefined;
  readonly value: unknown;
  readonly sinceMs: number;
  /** The total time of claimed jobs when it arrived. */
  readonly jobsMs: number;
  readonly abort: Abort | undefined;

  constructor(
    settle: Waiter["settle"],
    value: unknown,
    sinceMs: number,
    jobsMs: number,
    abort: Abort | undefined,
  ) {
    this.settle = settle;
    this.value = value;
    this.sinceMs = sinceMs;
    this.jobsMs = jobsMs;
    this.abort = abort;
  }
}

/** Rejects a waiter when its signal aborts. */
export interface Abort {
  readonly signal: AbortSignal;
  readonly reject: (reason: unknown) => void;
}

/**
 * Spreads user code over turns of the event loop. Results wait in one line, in order. Starts of
 * user code wait in another, since they hold a lock or a bounded backlog. The jobs that workers
 * have claimed wait in a third, and are no overload: refusing requests removes none of them. The
 * lines take turns to be first in a slice.
 *
 * The lines have no bound of their own: a waiting result is smaller than its caller's state.
 */
export class Pacer {
  readonly #options: PacerOptions;
  readonly #results = new Queue<Waiter>();
  readonly #starts = new Queue<Waiter>();
  readonly #jobs = new Queue<Waiter>();
  /** In the order of this slice. */
  readonly #lines: Queue<Waiter>[] = [this.#results, this.#starts, this.#jobs];
  readonly #claims: ClaimGate;
  /** One listener serves all waiters of a signal, as an `EventTarget` takes linear time for each. */
  readonly #bySignal = new Map<AbortSignal, Set<Waiter>>();
  /** Most waiters leave within their slice, so only those that outlast it get a listener. */
  readonly #unwatched = new Queue<Waiter>();
  #sliceMs = SLICE_MS;
  /** When user code first ran in this turn. */
  #sliceStartMs: number | undefined;
  /** The same, since the last start or end of a claimed job. */
  #requestsStartMs: number | undefined;
  /** The first and the last end of a claimed job in this turn. */
  #firstJobEndMs: number | undefined;
  #lastJobEndMs = 0;
  #isJobReleased = false;
  #jobsMs = 0;
  #meanJobStartMs = 0;
  /** Shows the cost of jobs that resume from I/O of their own. */
  #meanJobEndGapMs = 0;
  #isReleasing = false;
  #releasedMs = 0;
  #microtasksLeft = 0;
  #meanCostMs = 0;
  #overloadedMs = -Infinity;
  #reportDueMs = Infinity;
  readonly #afterResults: (() => void)[] = [];

  constructor(options: PacerOptions) {
    this.#options = options;
    this.#claims = new ClaimGate({
      clock: options.clock,
      isBehind: (nowMs) => this.#isBehind(nowMs),
      costMs: () => Math.max(this.#meanCostMs, this.#meanJobStartMs, this.#meanJobEndGapMs),
    });
  }

  /** Whether a result waits beyond the slice in which it arrived, so that a later one must not overtake it. */
  get hasResults(): boolean {
    if (this.#results.size === 0) return false;
    return !this.#isReleasing || this.#results.at(0)!.sinceMs < (this.#sliceStartMs ?? Infinity);
  }

  /** Whether a callback may run now. If not, {@link resume} tells when. */
  get hasTime(): boolean {
    return this.hasTimeAt(this.#now());
  }

  /** {@link hasTime}, for a caller that has read the clock. */
  hasTimeAt(nowMs: number): boolean {
    return this.#elapsedMs(nowMs) < this.#sliceMs;
  }

  /** Whether new work would wait for more than a quarter of a second, in the lines or behind this turn. */
  get isOverloaded(): boolean {
    const nowMs = this.#options.clock.now();
    return this.#sliceMs < Infinity &&
      this.#checkOverload(Math.max(this.#requestsMs(nowMs), this.#waitMs(nowMs)), nowMs);
  }

  /** {@link isOverloaded}, for the lines alone. */
  get hasBacklog(): boolean {
    return this.#waitMs(this.#now()) > OVERLOAD_MS;
  }

  /** Settles as `promise` does, when its turn has come. Until then, an abort rejects it, within the current slice. */
  pace<T>(promise: Promise<T>, signal?: AbortSignal): Promise<T> {
    return new Promise((resolve, reject) => {
      const abort = signal && { signal, reject };
      promise.then(
        (value) => this.#add(this.#results, resolve, value, abort),
        (error) => signal?.aborted ? reject(error) : this.#add(this.#results, reject, error, abort),
      );
    });
  }

  /** {@link pace} for the owner of a promise, which spares a second one. `settle` is one of its resolvers. */
  deliver<T>(settle: (value: T) => void, value: T, abort?: Abort): void {
    if (!this.#isReleasing) this.#releaseSoon();
    this.#add(this.#results, settle, value, abort);
  }

  /** Resolves when user code may start. @throws The reason of `signal`. */
  start(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#add(this.#starts, resolve, undefined, signal && { signal, reject })
    );
  }

  /** Calls `act` in a later slice, after {@link hasTime} was false. */
  resume(act: () => void): void {
    this.#starts.push(this.#waiterOf(act, undefined, this.#now()));
    if (!this.#isReleasing) this.#releaseSoon();
  }

  /** Calls `start` when a claimed job may start. An urgent one overtakes the other jobs. */
  startJob<T>(start: (job: T) => void, job: T, isUrgent: boolean = false): void {
    if (!this.#isReleasing) this.#releaseSoon();
    this.#jobs.insert(isUrgent ? 0 : this.#jobs.size, this.#waiterOf(start, job, this.#releasedMs));
  }

  /** See {@link ClaimGate.admit}. */
  endJob(): Promise<void> | undefined {
    const nowMs = this.#now();
    this.#elapsedMs(nowMs);
    this.#requestsStartMs = undefined;
    if (this.#firstJobEndMs === undefined) this.#firstJobEndMs = nowMs;
    else this.#meanJobEndGapMs = meanWith(this.#meanJobEndGapMs, nowMs - this.#lastJobEndMs);
    this.#lastJobEndMs = nowMs;
    return this.#claims.admit(nowMs);
  }

  /** Calls `act` in this turn, after the results that fit its slice, so that their handlers' calls form one batch. */
  batch(act: () => void): void {
    const { onError } = this.#options;
    const step = onError === undefined ? act : () => runStep(act, onError);
    if (this.#isReleasing) this.#afterResults.push(step);
    else microtask(step);
  }

  /** Stops pacing, as there is no lease left to protect. */
  close(): void {
    this.#sliceMs = Infinity;
    this.#claims.close();
    if (!this.#isReleasing) this.#releaseSoon();
  }

  get #areJobsCostly(): boolean {
    return this.#meanJobStartMs >= COSTLY_JOB_MS;
  }

  #now(): number {
    return this.#options.clock.now();
  }

  /** The age of this turn's slice, which begins with the first call. */
  #elapsedMs(nowMs: number): number {
    if (this.#sliceStartMs === undefined) {
      this.#sliceStartMs = this.#requestsStartMs = nowMs;
      this.#options.defer(this.#endTurn);
    }
    return nowMs - this.#sliceStartMs;
  }

  #requestsMs(nowMs: number): number {
    this.#elapsedMs(nowMs);
    return nowMs - (this.#requestsStartMs ??= nowMs);
  }

  #waitMs(nowMs: number): number {
    return Math.max(
      this.#ageMs(this.#results.at(0), nowMs),
      this.#ageMs(this.#starts.at(0), nowMs),
      (this.#results.size + this.#starts.size) * this.#meanCostMs,
    );
  }

  #ageMs(waiter: Waiter | undefined, nowMs: number): number {
    return waiter === undefined ? 0 : nowMs - waiter.sinceMs - (this.#jobsMs - waiter.jobsMs);
  }

  #isBehind(nowMs: number): boolean {
    return this.#sliceMs < Infinity && (
      this.#waitMs(nowMs) > BEHIND_MS || this.#jobs.size * this.#meanJobStartMs > OVERLOAD_MS ||
      nowMs - (this.#firstJobEndMs ?? nowMs) > BEHIND_MS
    );
  }

  #waiterOf(settle: Waiter["settle"], value: unknown, sinceMs: number, abort?: Abort): Waiter {
    return new Waiter(settle, value, sinceMs, this.#jobsMs, abort);
  }

  /** The first line that has a waiter and time for it. */
  #nextLine(nowMs: number): Queue<Waiter> | undefined {
    for (const line of this.#lines) {
      const reservedMs = line === this.#jobs && this.#areJobsCostly ? SLICE_MS - JOB_SLICE_MS : 0;
      if (line.size > 0 && this.#elapsedMs(nowMs) < this.#sliceMs - reservedMs) return line;
    }
    return undefined;
  }

  #add(line: Queue<Waiter>, settle: Waiter["settle"], value: unknown, abort?: Abort): void {
    if (abort?.signal.aborted) return abort.reject(abort.signal.reason);
    const nowMs = this.#isReleasing ? this.#releasedMs : this.#now();
    const waiter = this.#waiterOf(settle, value, nowMs, abort);
    line.push(waiter);
    if (abort !== undefined) this.#unwatched.push(waiter);
    if (!this.#isReleasing) this.#release(nowMs);
  }

  #watch(waiter: Waiter): void {
    const abort = waiter.abort!;
    if (waiter.settle === undefined) return;
    if (abort.signal.aborted) return this.#reject(waiter);
    if (this.#bySignal.get(abort.signal)?.add(waiter)) return;
    this.#bySignal.set(abort.signal, new Set([waiter]));
    abort.signal.addEventListener("abort", this.#onAbort);
  }

  /** Releases one waiter if the slice has time, and returns for the next after its handler. */
  #release(nowMs: number): void {
    const line = this.#nextLine(nowMs);
    this.#isReleasing = line !== undefined;
    if (line === undefined) {
      while (this.#unwatched.size > 0) this.#watch(this.#unwatched.shift());
      if (this.#afterResults.length > 0) this.#afterResults.splice(0).forEach(microtask);
      return;
    }
    const waiter = line.shift();
    if (waiter.settle !== undefined && waiter.abort?.signal.aborted) this.#reject(waiter);
    const { settle, value } = waiter;
    this.#forget(waiter);
    this.#releasedMs = nowMs;
    this.#isJobReleased = line === this.#jobs;
    if (this.#isJobReleased) {
      // The cost of the last one would otherwise never show.
      const isCheap = !this.#areJobsCostly && line.size > 0;
      this.#microtasksLeft = isCheap ? 0 : COSTLY_JOB_MICROTASKS;
    } else this.#microtasksLeft = this.#meanCostMs < COSTLY_MS ? 0 : COSTLY_MICROTASKS;
    try {
      settle?.(value as never);
    } catch (error) {
      if (this.#options.onError === undefined) throw error;
      this.#options.onError(error);
    } finally {
      microtask(this.#afterHandler);
    }
  }

  readonly #afterHandler = (): void => {
    if (this.#microtasksLeft-- > 0) return microtask(this.#afterHandler);
    const nowMs = this.#now();
    const costMs = nowMs - this.#releasedMs;
    if (this.#isJobReleased) {
      this.#meanJobStartMs = meanWith(this.#meanJobStartMs, costMs);
      this.#jobsMs += costMs;
      this.#requestsStartMs = undefined;
    } else this.#meanCostMs = meanWith(this.#meanCostMs, costMs);
    this.#release(nowMs);
  };

  #releaseSoon(): void {
    this.#isReleasing = true;
    this.#releasedMs = this.#now();
    microtask(this.#releaseNow);
  }

  readonly #releaseNow = (): void => this.#release(this.#now());

  readonly #endTurn = (): void => {
    this.#sliceStartMs = this.#firstJobEndMs = undefined;
    if (this.#results.size + this.#starts.size + this.#jobs.size === 0) {
      // The caller of an add continues before its job starts.
      while (this.#lines[0] !== this.#results) this.#lines.push(this.#lines.shift()!);
      return;
    }
    do this.#lines.push(this.#lines.shift()!); while (this.#lines[0]!.size === 0);
    if (!this.#isReleasing) this.#releaseSoon();
    const nowMs = this.#now();
    this.#checkOverload(this.#waitMs(nowMs), nowMs);
  };

  /** An application that refuses requests keeps the wait near the limit, so short dips end no overload. */
  #checkOverload(waitMs: number, nowMs: number): boolean {
    if (waitMs <= OVERLOAD_MS) return false;
    const isNew = nowMs - this.#overloadedMs > REPORT_INTERVAL_MS;
    this.#overloadedMs = nowMs;
    if (isNew || nowMs >= this.#reportDueMs) {
      this.#reportDueMs = nowMs + REPORT_INTERVAL_MS;
      if (!isNew) this.#options.onOverload?.(waitMs);
    }
    return true;
  }

  readonly #onAbort = ({ target }: Event): void => {
    for (const waiter of this.#bySignal.get(target as AbortSignal) ?? []) this.#reject(waiter);
  };

  #reject(waiter: Waiter): void {
    this.#forget(waiter);
    waiter.abort!.reject(waiter.abort!.signal.reason);
  }

  #forget(waiter: Waiter): void {
    waiter.settle = undefined;
    const signal = waiter.abort?.signal;
    const waiters = signal && this.#bySignal.get(signal);
    if (!waiters?.delete(waiter) || waiters.size > 0) return;
    this.#bySignal.delete(signal!);
    signal!.removeEventListener("abort", this.#onAbort);
  }
}

function meanWith(meanMs: number, sampleMs: number): number {
  return meanMs + (sampleMs - meanMs) / COST_SAMPLES;
}
