/**
 * Encodes the data and the results of tasks.
 *
 * @module
 */
import type { Logger } from "../../../../kit/logger.ts";
import { wordOf } from "../../../../kit/pure/words.ts";
import { jsonFormOf } from "../../../store/value_forms.ts";
import { encodeValue, MAX_VALUE_LENGTH, NO_VALUE } from "../../../store/values.ts";
import { jsonRule } from "../../../store/value_limits.ts";
import { NOT_STORED } from "../core/records.ts";

const MAX_CAUSE_LENGTH = 300;

/**
 * The types that a store accepts are kept, and other values take their JSON form.
 *
 * @param logger Is warned of an instance whose content is lost.
 * @param queue The queue of a new task, for the error.
 * @throws {TypeError | ClusterError} For a value that has no JSON form; `tooLarge`.
 */
export function encodeData(value: unknown, logger?: Logger, queue?: string): string {
  if (value === undefined) return NO_VALUE;
  return encodeValue(
    value,
    MAX_VALUE_LENGTH,
    (part, isItem) => jsonFormOf(part, isItem, logger),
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
export function encodeResult(value: unknown, logger: Logger): string {
  try {
    return encodeData(value, logger);
  } catch (error) {
    return NOT_STORED + wordOf(error).slice(0, MAX_CAUSE_LENGTH).toWellFormed();
  }
}
