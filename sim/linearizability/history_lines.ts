import type { HistoryEvent } from "./history.ts";
import {
  type Argument,
  isRead,
  type OperationKind,
  operationKinds,
  type Result,
  type Value,
} from "./operation.ts";

/** Thrown for a line that is not a valid history event. */
export class HistoryFormatError extends Error {
  /** The name of the class. */
  override readonly name: string = "HistoryFormatError";
  /** Number of the line, from 1. */
  readonly line: number;

  constructor(line: number, problem: string) {
    super(`Cannot read line ${line} of the history: ${problem}`);
    this.line = line;
  }
}

const types = ["invoke", "ok", "fail", "info"];
const fields = ["process", "type", "f", "key", "value", "result", "time"];

/**
 * Reads a history of JSON lines, one event each, in real-time order:
 * `{"process":0,"type":"invoke","f":"write","key":"x","value":1,"time":12}`.
 *
 * - `process`: a non-negative integer. `type`: `invoke`, `ok`, `fail` or `info`. `time`: a finite number.
 * - `f`: `read`, `leaderRead`, `followerRead`, `leaseRead`, `staleRead`, `write`, `cas` or `append`.
 * - `key`: a string. `value`: a string, a number or `null`, or `[expected, replacement]` for `cas`.
 *   It is required when invoking `write`, `cas` or `append`, and in a read's `ok`.
 * - `result`: the value after an `append`, or `false` for a `cas` whose comparison failed. Such a
 *   `cas` may have type `ok`, or `fail` for tools that ignore `result`. It is checked either way.
 *
 * Empty lines are skipped. Unknown fields are rejected, to catch misspellings.
 *
 * @throws {HistoryFormatError} At the first invalid line.
 */
export function parseHistory(text: string): readonly HistoryEvent[] {
  return text.split("\n").flatMap((line, index) =>
    line.trim() === "" ? [] : [parseEvent(line, index + 1)]
  );
}

/** Formats events as newline-terminated JSON lines for {@link parseHistory}. */
export function formatHistory(events: readonly HistoryEvent[]): string {
  return events.map((event) => {
    const { process, f, key, value, result, time } = event;
    const type = f === "cas" && result === false ? "fail" : event.type;
    return `${JSON.stringify({ process, type, f, key, value, result, time })}\n`;
  }).join("");
}

function parseEvent(text: string, line: number): HistoryEvent {
  const bad = (problem: string) => new HistoryFormatError(line, problem);
  let event: Record<string, unknown>;
  try {
    event = JSON.parse(text);
  } catch {
    throw bad("it is not JSON");
  }
  if (typeof event !== "object" || event === null || Array.isArray(event)) {
    throw bad("it is not an object");
  }
  for (const name of Object.keys(event)) {
    if (!fields.includes(name)) throw bad(`unknown field ${JSON.stringify(name)}`);
  }
  const { process, type, f, key, value, result, time } = event;
  const expected = (name: string, what: string) =>
    bad(`'${name}' must be ${what}: current value is ${JSON.stringify(event[name])}`);
  if (!Number.isSafeInteger(process) || process as number < 0) {
    throw expected("process", "a non-negative integer");
  }
  if (!types.includes(type as string)) throw expected("type", `one of ${types.join(", ")}`);
  if (!operationKinds.includes(f as OperationKind)) {
    throw expected("f", `one of ${operationKinds.join(", ")}`);
  }
  if (typeof key !== "string") throw expected("key", "a string");
  if (!Number.isFinite(time)) throw expected("time", "a finite number");
  const reads = isRead(f as OperationKind);
  if (value === undefined) {
    if (type === (reads ? "ok" : "invoke")) throw expected("value", "present");
  } else if (f === "cas") {
    if (!Array.isArray(value) || value.length !== 2 || !value.every(isValue)) {
      throw expected("value", "a pair of strings, numbers or null");
    }
  } else if (!isValue(value)) throw expected("value", "a string, a number or null");
  const replacedNothing = f === "cas" && type === "fail" && result === false;
  if (result !== undefined && !replacedNothing) {
    const fits = type === "ok" && (f === "cas" ? typeof result === "boolean" : f === "append");
    if (!fits || (f === "append" && !isValue(result))) {
      throw expected("result", "left out, except for an ok cas (true, false) and append (a value)");
    }
  }
  return {
    process: process as number,
    type: replacedNothing ? "ok" : type as HistoryEvent["type"],
    f: f as OperationKind,
    key,
    ...(value === undefined ? {} : { value: value as Argument }),
    ...(result === undefined ? {} : { result: result as Result }),
    time: time as number,
  };
}

function isValue(value: unknown): value is Value {
  return value === null || typeof value === "string" || typeof value === "number";
}
