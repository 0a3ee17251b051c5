import {
  type Argument,
  isRead,
  type Operation,
  type OperationKind,
  type Result,
} from "./operation.ts";

/**
 * One event of a history.
 *
 * - `invoke`: a process starts an operation.
 * - `ok`: the operation succeeded.
 * - `fail`: it did not and will not take effect, so the checker omits it.
 * - `info`: its outcome is unknown, and it may still take effect. The client continues as a new
 *   process.
 *
 * An operation that never returns also has an unknown outcome.
 */
export interface HistoryEvent {
  /** The calling process, which has at most one operation in progress. */
  readonly process: number;
  readonly type: "invoke" | "ok" | "fail" | "info";
  /** The operation. */
  readonly f: OperationKind;
  /** The register. */
  readonly key: string;
  /**
   * The argument of an invocation, or the value returned by a read. Other responses may repeat or
   * omit the argument.
   */
  readonly value?: Argument;
  /** For `ok`: whether a `cas` succeeded (true if omitted), or the value after an `append`. */
  readonly result?: Result;
  /** A non-decreasing timestamp in any unit, for display. The checker uses the event order. */
  readonly time: number;
}

/** Thrown for an ill-formed history, such as a response without an invocation. */
export class HistoryError extends Error {
  /** The name of the class. */
  override readonly name: string = "HistoryError";
  /** Position of the event at fault, from 0. */
  readonly position: number;

  constructor(position: number, problem: string) {
    super(`Cannot use event ${position + 1} of the history: ${problem}`);
    this.position = position;
  }
}

/**
 * Pairs invocations with responses. Omits failed operations and leaves unknown ones open.
 *
 * @param events In real-time order. Histories of several recorders are put in order with {@link inOrder}.
 * @throws {HistoryError} When a process invokes during another operation or after an unknown
 * outcome, a response has no matching invocation, or time decreases.
 */
export function operationsOf(events: readonly HistoryEvent[]): readonly Operation[] {
  const open = new Map<number, { readonly event: HistoryEvent; readonly position: number }>();
  const retired = new Set<number>();
  const operations: Operation[] = [];
  let time = -Infinity;
  for (const [position, event] of events.entries()) {
    const bad = (problem: string) => new HistoryError(position, problem);
    if (!(event.time >= time)) throw bad(`time decreased from ${time} to ${event.time}`);
    time = event.time;
    const pending = open.get(event.process);
    if (event.type === "invoke") {
      if (retired.has(event.process)) {
        throw bad(`process ${event.process} continues after an operation of unknown outcome`);
      }
      if (pending !== undefined) throw bad(`process ${event.process} has an operation in progress`);
      open.set(event.process, { event, position });
      continue;
    }
    if (pending === undefined) throw bad(`process ${event.process} has no operation in progress`);
    open.delete(event.process);
    const { f, key } = pending.event;
    if (f !== event.f || key !== event.key) {
      throw bad(`'${event.f} ${event.key}' returns, but '${f} ${key}' was invoked`);
    }
    if (event.type === "info") {
      retired.add(event.process);
      operations.push(operation(pending.event, pending.position));
    } else if (event.type === "ok") {
      if (
        !isRead(f) && event.value !== undefined && !sameArgument(event.value, pending.event.value)
      ) {
        throw bad(`the value of the return is not that of the invocation`);
      }
      operations.push({
        ...operation(pending.event, pending.position),
        result: resultOf(event),
        returned: position,
        returnedAt: event.time,
      });
    }
  }
  for (const { event, position } of open.values()) operations.push(operation(event, position));
  return operations.sort((a, b) => a.invoked - b.invoked);
}

function operation(event: HistoryEvent, position: number): Operation {
  const { process, f, key, value = null, time } = event;
  return {
    id: position,
    process,
    kind: f,
    key,
    argument: isRead(f) ? null : value,
    result: undefined,
    invoked: position,
    returned: Infinity,
    invokedAt: time,
    returnedAt: Infinity,
  };
}

function resultOf({ f, value, result }: HistoryEvent): Result {
  if (isRead(f)) return (value ?? null) as Result;
  return f === "cas" ? result ?? true : result;
}

function sameArgument(one: Argument, other: Argument | undefined): boolean {
  return JSON.stringify(one) === JSON.stringify(other ?? null);
}

/**
 * Sorts the events of recorders that share a clock. Invocations win ties, so simultaneous
 * operations count as concurrent. The clock must distinguish a response from the same process's
 * next invocation, or {@link operationsOf} rejects the history.
 */
export function inOrder(events: readonly HistoryEvent[]): readonly HistoryEvent[] {
  const later = (event: HistoryEvent) => event.type === "invoke" ? 0 : 1;
  return events.toSorted((a, b) => a.time - b.time || later(a) - later(b));
}
