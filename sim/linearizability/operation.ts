/** A register value, or `null` for none. Compared strictly, so `1` is not `"1"`. */
export type Value = string | number | null;

/**
 * The kinds of read. The checker treats all but `staleRead` alike, and uses the kind to name the
 * faulty feature: `leaderRead` and `followerRead` use ReadIndex, `leaseRead` uses the leader's
 * lease, and `read` is unspecified.
 *
 * A `staleRead` guarantees only a monotonic prefix. It observes a state no later than its response,
 * and no earlier than the state seen by the process's previous stale read of that key.
 */
export type ReadKind = "read" | "leaderRead" | "followerRead" | "leaseRead" | "staleRead";

/**
 * The register operations. `cas` is compare-and-set. `append` concatenates strings, treating `null`
 * as empty.
 */
export type OperationKind = ReadKind | "write" | "cas" | "append";

export const operationKinds: readonly OperationKind[] = Object.freeze([
  "read",
  "leaderRead",
  "followerRead",
  "leaseRead",
  "staleRead",
  "write",
  "cas",
  "append",
]);

export function isRead(kind: OperationKind): kind is ReadKind {
  return kind.endsWith("ead");
}

/** `null` for a read, a value for `write` and `append`, or a pair for `cas`. */
export type Argument = Value | readonly [expected: Value, replacement: Value];

/**
 * The value read, whether a `cas` succeeded, or the value after an `append`. It is `undefined` for
 * a `write` and for an `append` that did not report its value.
 */
export type Result = Value | boolean | undefined;

/** One operation of a history, from its invocation to its return. */
export interface Operation {
  /** Position of the invocation in the history: unique. */
  readonly id: number;
  /** The calling process, which has at most one operation in progress. */
  readonly process: number;
  readonly kind: OperationKind;
  /** The register. */
  readonly key: string;
  readonly argument: Argument;
  /** Meaningless while `returned` is infinite. */
  readonly result: Result;
  /** Position of the invocation in the history. */
  readonly invoked: number;
  /**
   * Position of the return; `Infinity` when the outcome is unknown: it may take effect at any time after the invocation, or never.
   * An operation precedes another exactly if its return has a lower position than the other's invocation.
   */
  readonly returned: number;
  /** Time of the invocation, in the history's unit: shown, never compared. */
  readonly invokedAt: number;
  /** Time of the return, in the history's unit; `Infinity` when unknown. */
  readonly returnedAt: number;
}

/**
 * The sequential specification of a register. Returns the state after `operation`, or `undefined`
 * if its result is impossible in `state`. An unknown outcome is possible in any state.
 */
export function step(state: Value, operation: Operation): { readonly next: Value } | undefined {
  const { kind, argument, result, returned } = operation;
  const completed = returned !== Infinity;
  switch (kind) {
    case "write":
      return { next: argument as Value };
    case "cas": {
      const [expected, replacement] = argument as readonly [Value, Value];
      const replaces = state === expected;
      if (completed && replaces !== (result !== false)) return undefined;
      return { next: replaces ? replacement : state };
    }
    case "append": {
      const next = appended(state, argument as Value);
      return completed && result !== undefined && result !== next ? undefined : { next };
    }
    default:
      return completed && result !== state ? undefined : { next: state };
  }
}

/** Returns the value after an `append`. */
export function appended(state: Value, text: Value): string {
  return `${state ?? ""}${text ?? ""}`;
}

/** Formats an operation, as in `process 3: leaseRead x → 1 [12, 15]`. */
export function describeOperation(operation: Operation): string {
  const { process, kind, key, argument, result, returned, invokedAt, returnedAt } = operation;
  const given = isRead(kind)
    ? ""
    : Array.isArray(argument)
    ? ` ${JSON.stringify(argument[0])} by ${JSON.stringify(argument[1])}`
    : ` ${JSON.stringify(argument)}`;
  const response = returned === Infinity
    ? " → unknown"
    : result === undefined
    ? ""
    : ` → ${JSON.stringify(result)}`;
  return `process ${process}: ${kind} ${key}${given}${response} [${invokedAt}, ${
    returned === Infinity ? "…" : returnedAt
  }]`;
}
