/**
 * Which hooks of partitions are to be called, and when: one at a time for each partition, and of several that wait only the last.
 *
 * @module
 */

/** What is to be done for a partition. Equal keys: it is the same task. */
export interface Task {
  readonly key: string;
}

/** What the queue wants. */
export type HookEffect<Kind extends Task> =
  | { readonly type: "call"; readonly partition: number; readonly task: Kind }
  /** The answer of the task that runs is not wanted any more. */
  | { readonly type: "abort"; readonly partition: number }
  /** The task succeeded, and is still what was wanted. */
  | { readonly type: "done"; readonly partition: number; readonly task: Kind };

/** Most hooks that run at once. */
export const MOST_HOOKS = 50;

/** A hook that failed is called again after a second, then after twice as long each time. */
export function retryMsAfter(earlierFailures: number): number {
  return Math.min(60_000, 1_000 * 2 ** earlierFailures);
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

  /** How many wait or run. */
  get size(): number {
    return this.#lanes.size;
  }

  /** When to call {@link next} though nothing happened. */
  get deadline(): number {
    let deadline = Infinity;
    for (const { wanted, running, notBeforeMs } of this.#lanes.values()) {
      if (wanted !== undefined && running === undefined && this.#running < MOST_HOOKS) {
        deadline = Math.min(deadline, notBeforeMs);
      }
    }
    return deadline;
  }

  /** Says what is to be done for a partition now; `undefined`: nothing. */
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

  /** What can begin now. */
  next(nowMs: number): readonly HookEffect<Kind>[] {
    const effects: HookEffect<Kind>[] = [];
    for (const [partition, lane] of this.#lanes) {
      if (this.#running >= MOST_HOOKS) break;
      const { wanted, running, notBeforeMs } = lane;
      if (wanted === undefined || running !== undefined || notBeforeMs > nowMs) continue;
      lane.running = wanted;
      this.#running++;
      effects.push({ type: "call", partition, task: wanted });
    }
    return effects;
  }
}
