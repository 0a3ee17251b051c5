/**
 * Finds the writes that wait at their leader for the turns of updates, so that a timeout does not
 * blame that leader. The leader reports no such wait. But if it commits an empty change that was
 * sent later, and still owes the write a response, then it has queued the write.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import type { Call } from "./call.ts";

/** One check looks at this many of the oldest calls, so that it stays cheap in an outage. */
const MAX_CHECKED_CALLS = 64;

/** Options of {@link ContentionProbes}. */
export interface ContentionProbesOptions {
  readonly clock: Pick<Clock, "now">;
  /** Commits an empty change. */
  readonly barrier: (partition: number, signal: AbortSignal) => Promise<void>;
  /** A partition's admitted writes. */
  readonly writesOf: (partition: number) => readonly Call[];
  /** Whether a call's last attempt was refused. */
  readonly isRefused: (call: Call) => boolean;
}

/** Sets `contendedAtMs` of the keys whose writes are queued. Each partition has one probe at a time. */
export class ContentionProbes {
  readonly #options: ContentionProbesOptions;
  readonly #probing = new Set<number>();
  /** The last attempt of each call that a probe has followed. */
  readonly #probed = new WeakMap<Call, number>();

  constructor(options: ContentionProbesOptions) {
    this.#options = options;
  }

  /** Probes the partitions of the writes that began before a time. */
  check(oldest: Call | undefined, beforeMs: number): void {
    let left = MAX_CHECKED_CALLS;
    for (let call = oldest; call && call.startedMs <= beforeMs && left-- > 0; call = call.newer) {
      if (this.#probing.has(call.partition) || this.#probed.get(call) === call.attempts) continue;
      if (this.#awaitsLeader(call)) this.#probe(call);
    }
  }

  #awaitsLeader(call: Call): boolean {
    const { keyCalls, operation: { type } } = call;
    if (keyCalls === undefined || type === "get" || type === "call") return false;
    return call.attempts > 0 && !call.isHeld && !call.isFinished &&
      call.nextHandler === undefined && !this.#options.isRefused(call);
  }

  #probe(first: Call): void {
    const { barrier, clock, writesOf } = this.#options;
    const { partition } = first;
    const calls = writesOf(partition).filter((call) => this.#awaitsLeader(call));
    for (const call of calls) this.#probed.set(call, call.attempts);
    const ended = new AbortController();
    (first.onFinish ??= []).push(() => queueMicrotask(() => ended.abort()));
    this.#probing.add(partition);
    barrier(partition, ended.signal).then(() => {
      for (const call of calls) {
        if (this.#probed.get(call) !== call.attempts || !this.#awaitsLeader(call)) continue;
        call.keyCalls!.contendedAtMs = clock.now();
      }
    }, () => {}).finally(() => this.#probing.delete(partition));
  }
}
