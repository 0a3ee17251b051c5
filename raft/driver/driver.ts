/**
 * Drives the pure core with timers and asynchronous I/O.
 *
 * @module
 */
import { InconsistentLogError } from "../inconsistent_log_error.ts";
import type { Clock } from "../../kit/clock.ts";
import { DeadlineTimer, isStall } from "../../kit/scheduling/deadline_timer.ts";
import type { RaftCoreContract, RaftEffect, RaftInput } from "../core/contract.ts";
import { Durations } from "../../kit/pure/durations.ts";
import { wordOf } from "../../kit/pure/words.ts";
import type { LogStore, Persist } from "../log_store.ts";

/** An effect that the driver delegates to `perform`. */
export type DelegatedEffect = Exclude<RaftEffect, { readonly type: "persist" | "halt" }>;

/** Options of {@link RaftDriver}. */
export interface RaftDriverOptions {
  readonly core: RaftCoreContract;
  readonly clock: Clock;
  /** Performs `persist` effects. */
  readonly log: LogStore;
  /** Performs an effect. Must not throw or block. */
  readonly perform: (effect: DelegatedEffect) => void;
  /** Called on a fatal core or storage error. No further inputs or effects are processed. */
  readonly halted: (error: Error) => void;
  /** Called when a write is submitted. Entries that it truncates are already gone. */
  readonly persisting?: (effect: Persist) => void;
  /** Called when a write is durable, before the effects that wait for it. */
  readonly persisted?: (effect: Persist) => void;
  /**
   * The write backlog in bytes above which the driver is {@link RaftDriver.full}.
   *
   * @default {67108864}
   */
  readonly maxPersistingBytes?: number;
}

/** Driver counters since startup, and gauges. */
export interface RaftDriverStats {
  /** Inputs processed. */
  readonly steps: number;
  /** Writes submitted to the log store. */
  readonly persists: number;
  /** Submitted writes that are not yet durable. */
  readonly persisting: number;
  /** Submitted bytes that are not yet durable. */
  readonly persistingBytes: number;
  /** Timers that fired more than 20 ms late: the event loop was blocked. */
  readonly lateTimers: number;
  /** The maximum timer delay, in milliseconds. */
  readonly worstTimerLatenessMs: number;
}

/**
 * Processes inputs one at a time, performs effects in order and maintains one timer.
 *
 * For safety, effects after a `persist` wait until that write and all earlier ones are durable.
 * Effects of later steps, such as heartbeats, do not wait. Writes are submitted immediately so the
 * store can group-commit them.
 */
export class RaftDriver {
  /** The time from submitting a write until it is durable. */
  readonly durations: Durations = new Durations();
  readonly #options: RaftDriverOptions;
  readonly #timer: DeadlineTimer;
  /** The timer's deadline, or `Infinity` if it is not armed. */
  #wakesAt = Infinity;
  #state: "created" | "running" | "stopped" = "created";
  #inbox: RaftInput[] = [];
  #running = false;
  #persisting = 0;
  #persistingBytes = 0;
  /** When the log store last completed a write, or got one while it was idle. */
  #progressMs = 0;
  readonly #counts = { steps: 0, persists: 0, lateTimers: 0, worstTimerLatenessMs: 0 };

  constructor(options: RaftDriverOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer({
      clock: options.clock,
      expired: () => {
        this.#wakesAt = Infinity;
        this.feed({ type: "timeout" });
      },
      fired: (latenessMs) => {
        const counts = this.#counts;
        counts.worstTimerLatenessMs = Math.max(counts.worstTimerLatenessMs, latenessMs);
        if (isStall(latenessMs)) counts.lateTimers += 1;
      },
    });
  }

  get stats(): RaftDriverStats {
    return Object.freeze({
      ...this.#counts,
      persisting: this.#persisting,
      persistingBytes: this.#persistingBytes,
    });
  }

  /** Starts processing inputs and timers. */
  start(): void {
    if (this.#state !== "created") return;
    this.#state = "running";
    this.feed({ type: "timeout" });
  }

  /** Processes an input, or queues it if a step is running. */
  feed(input: RaftInput): void {
    if (this.#state !== "running") return;
    this.#inbox.push(input);
    if (!this.#running) this.#drain();
  }

  /** Whether the write backlog is too large to accept more entries from the leader. */
  get full(): boolean {
    return this.#persistingBytes > (this.#options.maxPersistingBytes ?? 64 * 1024 * 1024);
  }

  /** Since when the log store has had writes and completed none. */
  get awaitsLogSinceMs(): number | undefined {
    return this.#persisting > 0 ? this.#progressMs : undefined;
  }

  /** Stops permanently. In-flight writes complete, but the effects waiting for them are dropped. */
  stop(): void {
    this.#state = "stopped";
    this.#inbox = [];
    this.#timer.cancel();
  }

  #drain(): void {
    this.#running = true;
    try {
      for (let next = 0; next < this.#inbox.length && this.#state === "running"; next++) {
        const effects = this.#options.core.step(this.#inbox[next]!, this.#options.clock.now());
        this.#counts.steps++;
        this.#perform(effects, 0);
      }
    } catch (error) {
      this.#halt(error);
    }
    this.#inbox = [];
    this.#running = false;
    if (this.#state === "running") this.#armTimer();
  }

  /**
   * Re-arms the timer only for an earlier deadline. Every append postpones a follower's deadline,
   * and one harmless early wake-up per election timeout is cheaper than a new timer per command.
   */
  #armTimer(): void {
    const { deadline } = this.#options.core;
    if (deadline >= this.#wakesAt) return;
    this.#wakesAt = deadline;
    this.#timer.arm(deadline);
  }

  #perform(effects: readonly RaftEffect[], from: number): void {
    for (let at = from; at < effects.length; at++) {
      if (this.#state !== "running") return;
      const effect = effects[at]!;
      if (effect.type === "persist") return this.#persist(effect, effects, at + 1);
      if (effect.type === "halt") return this.#halt(new InconsistentLogError(effect.detail));
      this.#options.perform(effect);
    }
  }

  #persist(effect: Persist, effects: readonly RaftEffect[], next: number): void {
    let bytes = 0;
    for (const { data } of effect.entries) bytes += data.length;
    this.#counts.persists++;
    const startedAt = this.#options.clock.now();
    if (this.#persisting++ === 0) this.#progressMs = startedAt;
    this.#persistingBytes += bytes;
    this.#options.persisting?.(effect);
    this.#options.log.persist(effect).then(
      () => {
        this.#progressMs = this.#options.clock.now();
        if (effect.sync) this.durations.add(this.#progressMs - startedAt);
        this.#durable(effect, bytes, effects, next);
      },
      (error) => this.#halt(error),
    );
  }

  #durable(effect: Persist, bytes: number, effects: readonly RaftEffect[], next: number): void {
    this.#persisting--;
    this.#persistingBytes -= bytes;
    if (this.#state !== "running") return;
    this.#inbox.push({ type: "persisted", token: effect.token });
    this.#running = true; // queue inputs caused by these effects
    try {
      this.#options.persisted?.(effect);
      this.#perform(effects, next);
    } catch (error) {
      this.#halt(error);
    }
    this.#running = false;
    if (this.#state === "running") this.#drain();
  }

  #halt(cause: unknown): void {
    if (this.#state === "stopped") return;
    this.stop();
    this.#options.halted(cause instanceof Error ? cause : new Error(wordOf(cause)));
  }
}
