/**
 * Back-pressure at a caller: each object has a window of requests in flight, and the others wait in order.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import { Queue } from "../../../kit/pure/queue.ts";
import { MIB } from "./limits.ts";

/** What may wait in all windows together. A request counts as its bytes and this overhead. */
const MAX_WAITING_BYTES = 128 * MIB;
const OVERHEAD_BYTES = 512;

/** A request that needs a place in a window. */
export interface Windowed {
  readonly bytes: number;
  /** Sends it. It keeps its place until the promise settles. */
  start(): Promise<unknown>;
  /** It has waited for too long, or too much waits. */
  refuse(): void;
}

/** Options of {@link Windows}. */
export interface WindowsOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  /** The size of a window at this moment. */
  readonly sizeOf: (id: string) => number;
}

interface Window {
  readonly id: string;
  started: number;
  waiting: Queue<Waiter> | undefined;
}

interface Waiter {
  readonly request: Windowed;
  readonly window: Window;
  readonly untilMs: number;
}

/** The windows of one caller. One exists only while it has requests. */
export class Windows {
  readonly #options: WindowsOptions;
  readonly #windows = new Map<string, Window>();
  /** The oldest first. */
  readonly #waiters = new Set<Waiter>();
  #waitingBytes = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(options: WindowsOptions) {
    this.#options = options;
  }

  get waiting(): number {
    return this.#waiters.size;
  }

  submit(id: string, request: Windowed): void {
    const { clock, timeoutMs, sizeOf } = this.#options;
    let window = this.#windows.get(id);
    if (window === undefined) {
      this.#windows.set(id, window = { id, started: 0, waiting: undefined });
    }
    if (!window.waiting?.size && window.started < sizeOf(id)) return this.#start(window, request);
    if (this.#waitingBytes + request.bytes > MAX_WAITING_BYTES) {
      this.#advance(window);
      return request.refuse();
    }
    const waiter = { request, window, untilMs: clock.now() + timeoutMs };
    (window.waiting ??= new Queue()).push(waiter);
    this.#waiters.add(waiter);
    this.#waitingBytes += request.bytes + OVERHEAD_BYTES;
    this.#cancelTimer ??= clock.setTimer(timeoutMs, this.#expire);
  }

  /** Call this when windows may have grown. */
  advance(): void {
    if (this.#waiters.size > 0) {
      for (const window of this.#windows.values()) {
        this.#advance(window);
      }
    }
  }

  /** Starts all that waits, once the caller has closed and fails every request at once. */
  flush(): void {
    for (const { window } of this.#waiters) this.#start(window, this.#take(window));
  }

  #start(window: Window, request: Windowed): void {
    const settled = () => {
      window.started--;
      this.#advance(window);
    };
    window.started++;
    request.start().then(settled, settled);
  }

  #advance(window: Window): void {
    while (window.waiting?.size && window.started < this.#options.sizeOf(window.id)) {
      this.#start(window, this.#take(window));
    }
    if (window.started === 0 && !window.waiting?.size) this.#windows.delete(window.id);
  }

  #take(window: Window): Windowed {
    const waiter = window.waiting!.shift();
    this.#waiters.delete(waiter);
    this.#waitingBytes -= waiter.request.bytes + OVERHEAD_BYTES;
    if (this.#waiters.size === 0) this.#cancelTimer = void this.#cancelTimer?.();
    return waiter.request;
  }

  readonly #expire = (): void => {
    const { clock } = this.#options;
    this.#cancelTimer = undefined;
    for (const { window, untilMs } of this.#waiters) {
      if (untilMs > clock.now()) {
        return void (this.#cancelTimer = clock.setTimer(untilMs - clock.now(), this.#expire));
      }
      this.#take(window).refuse();
      this.#advance(window);
    }
  };
}
