import { explain } from "./explain.ts";
import {
  describeOperation,
  isRead,
  type Operation,
  type OperationKind,
  type Value,
} from "./operation.ts";
import { searchKey } from "./search.ts";

/** Options of {@link checkLinearizable}. */
export interface CheckOptions {
  /** The initial value of every register. @default null */
  readonly initial?: Value;
  /**
   * Maximum search steps per key before the result is `unknown`. A step examines one operation,
   * takes about 0.1 µs and retains up to about 30 bytes.
   *
   * @default 10,000,000
   */
  readonly maxSteps?: number;
}

/** A key whose history has no valid order. */
export interface Violation {
  /** The register. */
  readonly key: string;
  /**
   * The violated guarantee. `linearizability`: the operations other than stale reads have no
   * linearization. `monotonic-prefix`: they have one, but none in which each process's stale reads
   * are monotonic.
   */
  readonly promise: "linearizability" | "monotonic-prefix";
  /** The first operation whose response makes the history invalid. */
  readonly offending: Operation;
  /** A small counterexample that includes `offending`, in invocation order. */
  readonly operations: readonly Operation[];
  /** Whether the counterexample holds for every initial value of the register. */
  readonly anyInitial: boolean;
}

/** The result of {@link checkLinearizable}. */
export interface Verdict {
  /** `violation` if any key has one, otherwise `unknown` if any key reached the step limit. */
  readonly verdict: "linearizable" | "violation" | "unknown";
  /** One entry per non-linearizable key. */
  readonly violations: readonly Violation[];
  /** The keys that reached the step limit. */
  readonly exhausted: readonly string[];
  /** Number of keys checked. */
  readonly keys: number;
  /** Number of operations of each kind, excluding failed ones. */
  readonly operations: ReadonlyMap<OperationKind, number>;
  /** Number of operations with an unknown outcome. */
  readonly unknown: number;
  /** Total search steps, excluding those spent on shrinking counterexamples. */
  readonly steps: number;
}

const DEFAULT_MAX_STEPS = 10_000_000;
const MAX_EXPLAIN_STEPS = 300_000;
const MAX_EXPLAIN_TOTAL_STEPS = 5_000_000;

/**
 * Checks a history of register operations, one key at a time. A history is linearizable if and only
 * if each object's history is (Herlihy and Wing 1990, theorem 1), and short histories are much
 * cheaper to check.
 *
 * @param operations The result of `operationsOf`.
 *
 * @example A read that misses a completed write
 * ```ts
 * import { checkLinearizable, operationsOf } from "./mod.ts";
 * import { assertEquals } from "@std/assert";
 *
 * const operations = operationsOf([
 *   { process: 0, type: "invoke", f: "write", key: "x", value: 1, time: 0 },
 *   { process: 0, type: "ok", f: "write", key: "x", time: 10 },
 *   { process: 1, type: "invoke", f: "leaseRead", key: "x", time: 11 },
 *   { process: 1, type: "ok", f: "leaseRead", key: "x", value: null, time: 12 },
 * ]);
 * const { verdict, violations } = checkLinearizable(operations);
 * assertEquals([verdict, violations[0]?.offending.kind], ["violation", "leaseRead"]);
 * ```
 */
export function checkLinearizable(
  operations: readonly Operation[],
  options: CheckOptions = {},
): Verdict {
  const { initial = null, maxSteps = DEFAULT_MAX_STEPS } = options;
  const violations: Violation[] = [];
  const exhausted: string[] = [];
  let steps = 0;
  const byKey = Map.groupBy(operations, ({ key }) => key);
  for (const [key, all] of byKey) {
    const fresh = all.filter(({ kind }) => kind !== "staleRead");
    const promises: [Violation["promise"], readonly Operation[]][] = [["linearizability", fresh]];
    if (fresh.length < all.length) promises.push(["monotonic-prefix", all]);
    for (const [promise, some] of promises) {
      const result = searchKey(some, { initial, maxSteps });
      steps += result.steps;
      if (result.verdict === "unknown") exhausted.push(key);
      if (result.verdict === "violation") {
        const explanation = explain(some, {
          initial,
          maxSteps: Math.min(maxSteps, MAX_EXPLAIN_STEPS),
          maxTotalSteps: MAX_EXPLAIN_TOTAL_STEPS,
        });
        violations.push({ key, promise, ...explanation });
      }
      if (result.verdict !== "linearizable") break;
    }
  }
  const counts = new Map<OperationKind, number>();
  for (const { kind } of operations) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  return {
    verdict: violations.length > 0
      ? "violation"
      : exhausted.length > 0
      ? "unknown"
      : "linearizable",
    violations,
    exhausted,
    keys: byKey.size,
    operations: counts,
    unknown: operations.filter(({ returned }) => returned === Infinity).length,
    steps,
  };
}

/** Formats a violation: the offending kind, the time window and one line per operation. */
export function describeViolation(violation: Violation): string {
  const { key, promise, offending, operations, anyInitial } = violation;
  const from = Math.min(...operations.map(({ invokedAt }) => invokedAt));
  const feature = isRead(offending.kind)
    ? offending.kind
    : `${offending.kind}, or a read before it,`;
  const broken = promise === "linearizability"
    ? `${feature} is not linearizable`
    : "stale reads are not a monotonic prefix";
  return [
    `key ${key}: ${broken}: no order explains these ${operations.length} operations from time ${from} to ${offending.returnedAt}${
      anyInitial ? ", for any initial value" : " from the beginning"
    }`,
    ...operations.map((operation) =>
      `${operation.id === offending.id ? "  > " : "    "}${describeOperation(operation)}`
    ),
  ].join("\n");
}
