import {
  checkLinearizable,
  describeViolation,
  operationsOf,
  Recorder,
} from "../../linearizability/mod.ts";
import type { OperationKind } from "../../linearizability/operation.ts";

/** An operation in flight. Until it is settled its outcome is unknown. */
export interface Invocation {
  ok(result?: string | null): void;
  /** Records that the operation did not and will not take effect. */
  fail(): void;
}

const MAX_STEPS = 20_000_000;

/** The operations of all clients of a store. */
export class OperationHistory {
  readonly #recorder = new Recorder();
  readonly #nowMs: () => number;
  readonly #retired = new Set<string>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Ends the history of a key whose partition was lost. Earlier responses are still checked. */
  retire(key: string): void {
    this.#retired.add(key);
  }

  isRetired(key: string): boolean {
    return this.#retired.has(key);
  }

  /** Records each operation as a separate client, since the store does not order stale reads. */
  invoke(kind: OperationKind, key: string, argument: string | null = null): Invocation {
    const client = this.#recorder.events.length;
    const recording = this.#recorder.invoke(client, kind, key, argument, this.#nowMs());
    return {
      ok: (result) => this.isRetired(key) || recording.ok(this.#nowMs(), result),
      fail: () => this.isRetired(key) || recording.fail(this.#nowMs()),
    };
  }

  /** Describes a violation or an inconclusive search. Returns `undefined` if linearizable. */
  violation(maxSteps: number = MAX_STEPS): string | undefined {
    const operations = operationsOf(this.#recorder.events);
    const { violations, exhausted } = checkLinearizable(operations, { maxSteps });
    if (violations[0] !== undefined) return describeViolation(violations[0]);
    if (exhausted.length === 0) return undefined;
    return `the linearizability search for key ${
      exhausted[0]
    } was exhausted after ${maxSteps} steps`;
  }
}
