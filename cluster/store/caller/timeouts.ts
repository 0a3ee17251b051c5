import { CALL_TIMEOUT_MS } from "../../coordination/core/timing.ts";
import type { Caller } from "../../coordination/engine.ts";
import type { ClusterError } from "../../coordination/errors.ts";
import { namespaceOf } from "../core/keys.ts";
import { CUT_OFF_TIMEOUT_MS, isCache } from "../outages.ts";
import type { Call } from "./call.ts";
import { type Cause, failureOf } from "./failures.ts";

/** Each poll of a leader for a held claim can end one of its ticks late. */
export const HELD_TICKS_MS = 100;

type Context = Pick<Caller, "clock" | "components" | "local" | "state">;

/** Options of {@link Timeouts}. */
export interface TimeoutsOptions {
  /** Explains why a partition's calls have timed out. */
  readonly causeOf: (partition: number) => Cause;
  /** How long a call is retried. @default {CALL_TIMEOUT_MS} */
  readonly timeoutMs?: number;
  /** Whether the lack of a majority is known, and no failover explains it. The calls of caches then fail early. */
  readonly isCutOff?: (nowMs: number) => boolean;
  /** Is told of each timeout for which the cluster's state shows no cause. */
  readonly onTimeout?: (partition: number, message: string) => void;
}

/** Ends the calls that have been retried for too long, and reports the last of them as a health problem. */
export class Timeouts {
  readonly #context: Context;
  readonly #options: TimeoutsOptions;
  #last:
    | { readonly partition: number; readonly message: string; readonly untilMs: number }
    | undefined;
  /** The calls that started before this time are known not to be those of a cache. */
  #checkedUntilMs = -Infinity;

  constructor(context: Context, options: TimeoutsOptions) {
    this.#context = context;
    this.#options = options;
  }

  get timeoutMs(): number {
    return this.#options.timeoutMs ?? CALL_TIMEOUT_MS;
  }

  /** The last timeout, until a write to its partition succeeds or no other follows. */
  get healthReasons(): readonly string[] {
    const last = this.#last;
    return last !== undefined && this.#context.clock.now() < last.untilMs ? [last.message] : [];
  }

  /** Notes that a write to a partition has succeeded. */
  served(partition: number): void {
    if (this.#last?.partition === partition) this.#last = undefined;
  }

  /** The error of a call that is given up now. */
  failureOf(call: Call): ClusterError {
    return failureOf(call, this.#context.clock.now(), this.#options.causeOf);
  }

  /** Passes the overdue calls to `fail`. */
  expire(
    oldest: Call | undefined,
    nowMs: number,
    fail: (call: Call, error: ClusterError) => void,
  ): void {
    const { timeoutMs } = this, { timing } = this.#context.local;
    const overdue: [Call, ClusterError][] = [];
    const isCutOff = oldest !== undefined && this.#options.isCutOff?.(nowMs) === true;
    const minAgeMs = isCutOff ? Math.min(timeoutMs, CUT_OFF_TIMEOUT_MS) : timeoutMs;
    for (let call = oldest; call && nowMs - call.startedMs >= minAgeMs; call = call.newer) {
      // A leader holds a claim for up to two of its polls while another caller computes the value.
      const heldMs = call.operation.type === "claim" ? timing.attemptMs + HELD_TICKS_MS : 0;
      if (nowMs - call.startedMs >= timeoutMs + heldMs || (isCutOff && this.#isOfCache(call))) {
        overdue.push([call, this.failureOf(call)]);
      }
    }
    if (isCutOff) this.#checkedUntilMs = nowMs - minAgeMs;
    // The newest first, so that none is sent into the room that an older one leaves.
    for (const [call, error] of overdue.reverse()) {
      const { partition } = call, { reason, message } = error;
      if (reason === "timeout" || reason === "overloaded") {
        this.#last = { partition, message, untilMs: nowMs + CALL_TIMEOUT_MS };
        this.#options.onTimeout?.(partition, message);
      }
      fail(
        call,
        call.openWrites > 0 && error.outcome === "not-done" ? this.failureOf(call) : error,
      );
    }
  }

  #isOfCache({ startedMs, operation: { key } }: Call): boolean {
    return startedMs >= this.#checkedUntilMs &&
      isCache(this.#context, namespaceOf(key).slice(0, -1));
  }
}
