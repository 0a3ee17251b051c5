import type { Clock } from "../../../../kit/clock.ts";
import { runStep } from "../../../../kit/faults.ts";
import { microtask } from "../../../../kit/scheduling/microtask.ts";
import { countClaimable, nextDueMs } from "../core/claims.ts";
import type { Queue } from "../core/queue.ts";
import type { Wait, Wakeup } from "./method.ts";

const MAX_WAITERS = 65_536;
/** A woken worker may be gone, so further ones are woken if its job is still there after this long. */
const RECHECK_MS = 25;

interface Waiter {
  readonly after: Wait["after"];
  readonly end: (wakeup: Wakeup) => void;
}

interface Line {
  readonly waiters: Set<Waiter>;
  cancelRecheck: (() => void) | undefined;
}

/** The long polls of workers and event listeners at one leader. A job wakes one worker, not all. */
export class Waiters {
  readonly #clock: Clock;
  readonly #view: (queue: string) => Queue;
  readonly #onError: (error: unknown) => void;
  readonly #lines = new Map<string, Line>();
  readonly #changed = new Set<string>();
  #size = 0;

  constructor(clock: Clock, view: (queue: string) => Queue, onError: (error: unknown) => void) {
    this.#onError = onError;
    this.#clock = clock;
    this.#view = view;
  }

  /** `false`: too many are waiting, so the caller must pause before it asks again. */
  wait({ queue, after, timeoutMs }: Wait): Promise<Wakeup | false> {
    const wakeup = wakeupOf(this.#view(queue), after);
    if (wakeup !== null || this.#size >= MAX_WAITERS) return Promise.resolve(wakeup ?? false);
    const line = this.#lines.get(queue) ?? { waiters: new Set(), cancelRecheck: undefined };
    this.#lines.set(queue, line);
    this.#size++;
    return new Promise((resolve) => {
      const cancel = this.#clock.setTimer(timeoutMs, () => waiter.end(null));
      const waiter: Waiter = {
        after,
        end: (wakeup) => {
          cancel();
          this.#size--;
          line.waiters.delete(waiter);
          resolve(wakeup);
          if (line.waiters.size > 0) return;
          line.cancelRecheck?.();
          this.#lines.delete(queue);
        },
      };
      line.waiters.add(waiter);
    });
  }

  /** Call during a step. The queues are checked once its change is in the log. */
  changed(queues: readonly string[]): void {
    const wasDue = this.#changed.size > 0;
    for (const queue of queues) if (this.#lines.has(queue)) this.#changed.add(queue);
    if (wasDue || this.#changed.size === 0) return;
    microtask(() => {
      for (const queue of this.#changed) this.#check(queue);
      this.#changed.clear();
    });
  }

  close(): void {
    for (const { waiters } of this.#lines.values()) for (const { end } of waiters) end(null);
  }

  /** A wait that is not ended still times out. */
  #check(name: string): void {
    runStep(() => this.#wake(name), this.#onError);
  }

  #wake(name: string): void {
    const line = this.#lines.get(name);
    if (line === undefined) return;
    const queue = this.#view(name);
    let jobs = countClaimable(queue);
    for (const { after, end } of line.waiters) {
      const wakeup = wakeupOf(queue, after);
      if (wakeup === null) continue;
      if (wakeup !== 0 || jobs-- > 0) end(wakeup);
      else {
        line.cancelRecheck ??= this.#clock.setTimer(RECHECK_MS, () => {
          line.cancelRecheck = undefined;
          this.#check(name);
        });
      }
    }
  }
}

function wakeupOf(queue: Queue, after: Wait["after"]): Wakeup {
  if (typeof after === "string") {
    const events = queue.events.after(after);
    return events.length > 0 ? events : null;
  }
  if (countClaimable(queue) > 0) return 0;
  const dueMs = nextDueMs(queue);
  return dueMs !== undefined && dueMs < after ? dueMs : null;
}
