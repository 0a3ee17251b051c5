import type { Clock } from "../../../kit/clock.ts";
import type { VirtualTime } from "./virtual_time.ts";

/** One process in virtual time: it can be paused, suspended with its machine, and killed. */
export class SimProcess {
  readonly #time: VirtualTime;
  /** How fast its clock goes. */
  readonly #rate: number;
  #pausedUntilMs = 0;
  #workedUntilMs = 0;
  /** Events that arrived during a pause. */
  readonly #held: (() => void)[] = [];
  /** Total time suspended, in which the monotonic clock stopped. */
  #stalledMs = 0;
  /** The monotonic time of the last pause. Promises of that instant still run and read it. */
  #pausedAtMs = 0;
  /** The wall clock's offset. */
  #setMs = 0;
  readonly #startedMs: number;
  /** Its clocks, for whatever runs in it. */
  readonly clock: Clock;

  constructor(time: VirtualTime, rate = 1) {
    this.#time = time;
    this.#rate = rate;
    this.#startedMs = time.nowMs;
    this.clock = Object.freeze({
      now: () => this.#monotonicMs(),
      setTimer: (afterMs: number, fire: () => void) => this.#setTimer(afterMs, fire),
    });
  }

  /** Whether it was killed. */
  get dead(): boolean {
    return this.#pausedUntilMs === Infinity;
  }

  /** Whether it runs now. */
  get awake(): boolean {
    return this.#time.nowMs >= this.#pausedUntilMs;
  }

  /** Its wall clock, including drift and offset. */
  wallMs(): number {
    return EPOCH_MS + Math.max(this.#time.nowMs, this.#workedUntilMs) * this.#rate + this.#setMs;
  }

  /** Pauses the process. With `suspended`, its monotonic clock stops too. */
  pause(ms: number, { suspended = false }: { readonly suspended?: boolean } = {}): void {
    const until = this.#time.nowMs + ms;
    if (until <= this.#pausedUntilMs) return;
    this.#pausedAtMs = this.#monotonicMs();
    if (suspended) {
      this.#stalledMs += until - Math.max(this.#pausedUntilMs, this.#time.nowMs);
    }
    this.#pausedUntilMs = until;
  }

  /** Ends a pause early. */
  resume(): void {
    if (this.awake) return;
    this.#pausedUntilMs = this.#time.nowMs;
    this.#time.defer(() => this.#wake());
  }

  /** Blocks its event loop from within: the code that follows reads the later time. */
  work(ms: number): void {
    if (this.dead) return;
    this.#pausedUntilMs = this.#workedUntilMs = Math.max(this.#pausedUntilMs, this.#time.nowMs) +
      ms;
    this.#pausedAtMs = (this.#workedUntilMs - this.#startedMs - this.#stalledMs) * this.#rate;
  }

  /** Steps its wall clock. */
  setWall(byMs: number): void {
    this.#setMs += byMs;
  }

  /** Stops the process permanently. */
  kill(): void {
    this.#pausedUntilMs = Infinity;
  }

  /** Runs a callback as soon as the process is not paused, unless it was killed. */
  run(act: () => void): void {
    if (this.awake && this.#held.length === 0) act();
    else if (!this.dead && this.#held.push(act) === 1) this.#wake();
  }

  /** Keeps the order also when a pause is made longer: bytes of one connection must not overtake each other. */
  #wake(): void {
    while (this.awake && this.#held.length > 0) this.#held.shift()!();
    if (!this.dead && this.#held.length > 0) this.#time.at(this.#pausedUntilMs, () => this.#wake());
  }

  /** Like `run()`, at a given simulation time. */
  runAt(ms: number, act: () => void): () => void {
    const event = this.#time.at(ms, () => this.run(act));
    return () => this.#time.cancel(event);
  }

  #monotonicMs(): number {
    const ranMs = this.#time.nowMs - this.#startedMs - this.#stalledMs;
    return Math.max(this.#pausedAtMs, ranMs * this.#rate);
  }

  #setTimer(afterMs: number, fire: () => void): () => void {
    let cancelled = false;
    const due = this.#monotonicMs() + afterMs;
    let cancel: () => void;
    const arm = (leftMs: number) => {
      cancel = this.runAt(
        this.#time.nowMs + (leftMs > 0 ? leftMs / this.#rate + ROUNDING_MS : 0),
        () => {
          if (cancelled) return;
          const left = due - this.#monotonicMs();
          if (left > 0) arm(Math.max(left, 0.001)); // never before its time, however small the rest
          else fire();
        },
      );
    };
    arm(afterMs);
    return () => {
      cancelled = true;
      cancel();
    };
  }
}

/** Added to timers, so that rounding does not wake them just before their time. */
const ROUNDING_MS = 1e-6;

/** The wall time at which virtual time begins. */
export const EPOCH_MS: number = Date.UTC(2030, 0, 1);
