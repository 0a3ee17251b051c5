/**
 * Encodes the data and the results of tasks.
 *
 * @module
 */
import { levelFor } from "../../../coordination/core/features.ts";
import { NO_STATE } from "../../../coordination/core/state.ts";
import type { Logger } from "../../../../kit/logger.ts";
import { wordOf } from "../../../../kit/pure/words.ts";
import { jsonFormOf } from "../../../store/value_forms.ts";
import { encodeValue, MAX_VALUE_LENGTH, NO_VALUE, type Readers } from "../../../store/values.ts";
import { NOT_STORED } from "../core/records.ts";

/** Queues need protocol level 2, at which members read all types. */
const READERS: Readers = { state: { ...NO_STATE, level: levelFor("extendedValues") } };
const MAX_CAUSE_LENGTH = 200;

/**
 * The types that a store accepts are kept, and other values take their JSON form.
 *
 * @param logger Is warned of an instance whose content is lost.
 * @throws {TypeError | ClusterError} For a value that has no JSON form; `tooLarge`.
 */
export function encodeData(value: unknown, logger?: Logger): string {
  if (value === undefined) return NO_VALUE;
  return encodeValue(
    value,
    READERS,
    MAX_VALUE_LENGTH,
    (part, isItem) => jsonFormOf(part, isItem, logger),
  );
}

/** Never throws, since the task has succeeded: a value that cannot be encoded is replaced by the cause. */
export function encodeResult(value: unknown, logger: Logger): string {
  try {
    return encodeData(value, logger);
  } catch (error) {
    return NOT_STORED + wordOf(error).slice(0, MAX_CAUSE_LENGTH).toWellFormed();
  }
}
