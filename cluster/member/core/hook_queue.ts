/**
 * Schedules partition hooks: one at a time per partition, and a new task replaces the pending one.
 *
 * @module
 */
import { exponentialBackoffMs } from "../../../kit/pure/backoff.ts";

/** Work for a partition. Equal keys identify the same task. */
export interface Task {
  readonly key: string;
}

/** An action for the caller to perform. */
export type HookEffect<Kind extends Task> =
  | { readonly type: "call"; readonly partition: number; readonly task: Kind }
  /** The running task is superseded. */
  | { readonly type: "abort"; readonly partition: number }
  /** The task succeeded, and is still what was wanted. */
  | { readonly type: "done"; readonly partition: number; readonly task: Kind };

export const MAX_CONCURRENT_HOOKS = 50;

/** Exponential backoff for a failed hook, from 1 s to 60 s. */
export function retryMsAfter(earlierFailures: number): number {
  return exponentialBackoffMs(1_000, earlierFailures, 60_000);
}

interface Lane<Kind> {
  wanted: Kind | undefined;
  running: Kind | undefined;
  failures: number;
  notBeforeMs: number;
}

/** The hooks of one member. */
export class HookQueue<Kind extends Task> {
  readonly #lanes = new Map<number, Lane<Kind>>();
  #running = 0;

  /** The number of pending and running tasks. */
  get size(): number {
    return this.#lanes.size;
  }

  /** When {@link next} is due, in milliseconds. */
  get deadline(): number {
    let deadline = Infinity;
    for (const { wanted, running, notBeforeMs } of this.#lanes.values()) {
      if (wanted !== undefined && running === undefined && this.#running < MAX_CONCURRENT_HOOKS) {
        deadline = Math.min(deadline, notBeforeMs);
      }
    }
    return deadline;
  }

  /** Sets a partition's desired task; `undefined` clears it. */
  want(partition: number, task: Kind | undefined): readonly HookEffect<Kind>[] {
    let lane = this.#lanes.get(partition);
    if (lane === undefined) {
      if (task === undefined) return [];
      lane = { wanted: undefined, running: undefined, failures: 0, notBeforeMs: -Infinity };
      this.#lanes.set(partition, lane);
    }
    if (lane.wanted?.key === task?.key) return [];
    const wasWanted = lane.running !== undefined && lane.wanted === lane.running;
    lane.wanted = task?.key === lane.running?.key && task !== undefined ? lane.running : task;
    lane.failures = 0;
    lane.notBeforeMs = -Infinity;
    if (lane.wanted === undefined && lane.running === undefined) this.#lanes.delete(partition);
    return wasWanted ? [{ type: "abort", partition }] : [];
  }

  /** The hook that ran for a partition has ended. */
  ended(partition: number, succeeded: boolean, nowMs: number): readonly HookEffect<Kind>[] {
    const lane = this.#lanes.get(partition);
    const task = lane?.running;
    if (lane === undefined || task === undefined) return [];
    lane.running = undefined;
    this.#running--;
    if (lane.wanted !== task) {
      if (lane.wanted === undefined) this.#lanes.delete(partition);
      return [];
    }
    if (!succeeded) {
      lane.notBeforeMs = nowMs + retryMsAfter(lane.failures++);
      return [];
    }
    this.#lanes.delete(partition);
    return [{ type: "done", partition, task }];
  }

  /** Starts the tasks that are due. */
  next(nowMs: number): readonly HookEffect<Kind>[] {
    const effects: HookEffect<Kind>[] = [];
    for (const [partition, lane] of this.#lanes) {
      if (this.#running >= MAX_CONCURRENT_HOOKS) break;
      const { wanted, running, notBeforeMs } = lane;
      if (wanted === undefined || running !== undefined || notBeforeMs > nowMs) continue;
      lane.running = wanted;
      this.#running++;
      effects.push({ type: "call", partition, task: wanted });
    }
    return effects;
  }
}
