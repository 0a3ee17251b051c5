/**
 * Encodes the data and the results of tasks.
 *
 * @module
 */
import { wordOf } from "../../../../kit/pure/words.ts";
import { encodeStored, MAX_VALUE_LENGTH, NO_VALUE } from "../../../store/values.ts";
import { jsonRule } from "../../../store/value_limits.ts";
import { NOT_STORED } from "../core/records.ts";

const MAX_CAUSE_LENGTH = 300;

/**
 * Encodes what a store accepts, or `undefined`.
 *
 * @param queue The queue of a new task, for the error.
 * @throws {TypeError | ClusterError} For a value whose content would be lost; `tooLarge`.
 */
export function encodeData(value: unknown, queue?: string): string {
  if (value === undefined) return NO_VALUE;
  return encodeStored(
    value,
    MAX_VALUE_LENGTH,
    queue === undefined
      ? undefined
      : () =>
        jsonRule(`add a task to the queue ${JSON.stringify(queue)}`, "its data", MAX_VALUE_LENGTH),
  );
}

/**
 * Encodes a handler's result. It never throws, since the task has succeeded and must not run again:
 * a value that cannot be encoded is replaced by the cause.
 */
export function encodeResult(value: unknown): string {
  try {
    return encodeData(value);
  } catch (error) {
    return NOT_STORED + wordOf(error).slice(0, MAX_CAUSE_LENGTH).toWellFormed();
  }
}
