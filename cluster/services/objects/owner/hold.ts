/**
 * Brings a partition to a quiet moment, in which none of its handlers runs, so that a voluntary move
 * cuts no call. A busy partition has no such moment by itself, so a hold keeps new call chains from
 * starting. If a handler outlasts the hold, the held events run, and another hold follows later.
 *
 * @module
 */
import { MAX_HOLD_MS } from "../limits.ts";
import type { Chain } from "../chain.ts";
import { RunningHandlers } from "./running_handlers.ts";
import type { OwnerServices } from "./services.ts";

/** A prepared partition serves again after this long if its handoff has not begun, as when it waits for a hook. */
const HANDOFF_HOLD_MS = 250;
/** A partition serves normally for at least this long between two attempts. */
const RETRY_MS = 1_000;

type Services = Pick<OwnerServices, "clock" | "ticking" | "drainTimeoutMs" | "quietDeadlineMs">;

interface Wait {
  /** A `handoff` follows at once. A `shutdown` finds no successor, and keeps serving for a while. */
  readonly purpose: "handoff" | "shutdown";
  readonly deadlineMs: number;
  readonly callback: () => void;
}

/** Decides when one partition holds its events. */
export class Hold {
  readonly handlers: RunningHandlers = new RunningHandlers(() => this.#update());
  /** When the current hold began, or else `Infinity`. It is final once the partition drains. */
  startMs: number = Infinity;
  /** Whether the partition is quiet and its handoff is about to begin, so that no event may start. */
  isFrozen: boolean = false;
  readonly #services: Services;
  readonly #release: () => void;
  readonly #waits = new Set<Wait>();
  #cancelTimer: (() => void) | undefined;
  #retryAtMs = -Infinity;
  #isClosed = false;

  /** @param release Runs the held events. */
  constructor(services: Services, release: () => void) {
    this.#services = services;
    this.#release = release;
  }

  /** Whether a move or a shutdown waits for the partition to be quiet, or is about to begin. */
  get isLeaving(): boolean {
    return this.#waits.size > 0 || this.startMs < Infinity;
  }

  /** Whether an event must wait. The chains of running handlers began before the hold, so they pass. */
  holds({ chainStartMs = Infinity }: Chain): boolean {
    return chainStartMs > this.startMs && !this.#isClosed;
  }

  /** Calls back synchronously at the first quiet moment, or when the time for waiting has ended. */
  whenQuiet(purpose: Wait["purpose"], callback: () => void): void {
    const { clock, drainTimeoutMs } = this.#services;
    this.#waits.add({ purpose, deadlineMs: clock.now() + drainTimeoutMs, callback });
    this.#update();
  }

  /** Ends the waits of a handoff that was cancelled. */
  cancelHandoff(): void {
    const cancelled = this.#take(({ purpose }) => purpose === "handoff");
    if (this.#waits.size === 0) this.#releaseSoon();
    for (const { callback } of cancelled) callback();
  }

  /** Holds no more, as the partition drains or has ended. The caller refuses the held events. */
  close(): void {
    this.#isClosed = true;
    this.isFrozen = false;
    this.startMs = Math.min(this.startMs, this.#services.clock.now());
    this.#cancelTimer?.();
  }

  tick(): void {
    this.#update();
  }

  #update(): void {
    if (this.#waits.size === 0) return;
    const { clock, quietDeadlineMs } = this.#services;
    const { isQuiet, hasSlow } = this.handlers;
    const nowMs = clock.now();
    const ended = this.#take(({ deadlineMs }) =>
      isQuiet || nowMs >= Math.min(deadlineMs, quietDeadlineMs)
    );
    if (ended.some(({ purpose }) => purpose === "handoff")) {
      this.#holdFor(HANDOFF_HOLD_MS);
      this.isFrozen = isQuiet && !this.#isClosed;
    } else if (this.#waits.size === 0) {
      if (!this.isFrozen) this.#releaseSoon();
    } else if (this.startMs === Infinity && !hasSlow && nowMs >= this.#retryAtMs) {
      // While a handler runs that has outlasted a hold, another hold would likely delay calls in vain.
      this.#holdFor(MAX_HOLD_MS);
    }
    for (const { callback } of ended) callback();
  }

  /** Removes and returns the matching waits. */
  #take(predicate: (wait: Wait) => boolean): readonly Wait[] {
    const taken = [...this.#waits].filter(predicate);
    for (const wait of taken) this.#waits.delete(wait);
    if (this.#waits.size > 0) this.#services.ticking.add(this);
    else this.#services.ticking.delete(this);
    return taken;
  }

  /** Not at once, since the caller is in the middle of a step, which must not run handlers. */
  #releaseSoon(): void {
    if (this.startMs < Infinity) this.#holdFor(0);
  }

  /** Begins a hold, or changes the end of the current one. */
  #holdFor(ms: number): void {
    if (this.#isClosed) return;
    const { clock } = this.#services;
    this.startMs = Math.min(this.startMs, clock.now());
    this.#cancelTimer?.();
    this.#cancelTimer = clock.setTimer(ms, () => {
      this.startMs = Infinity;
      this.isFrozen = false;
      if (this.#waits.size > 0) {
        this.handlers.markSlow();
        this.#retryAtMs = clock.now() + RETRY_MS;
      }
      this.#release();
    });
  }
}
