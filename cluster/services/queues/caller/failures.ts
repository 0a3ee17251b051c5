/**
 * Encodes what a handler threw, to be kept with its task.
 *
 * @module
 */
import { wordOf } from "../../../../kit/pure/words.ts";
import { detailsOf, type ErrorDetails, errorOf } from "../../../store/error_details.ts";
import { decodeValue } from "../../../store/values.ts";
import { MAX_DETAILS_LENGTH, MAX_ERROR_LENGTH } from "../core/commands.ts";
import type { TaskFailure } from "./types.ts";

/**
 * Messages and stacks are cut to the first of these lengths at which the details fit their limit.
 */
const PART_LENGTHS = [4_096, 1_024, 256, 32];

/**
 * Encodes a thrown value as a summary and, if the value can be read, its details. It never throws.
 */
export function encodeFailure(thrown: unknown): [error: string, details?: string] {
  const cut = (text: string) => text.slice(0, MAX_ERROR_LENGTH).toWellFormed();
  try {
    for (const maxLength of PART_LENGTHS) {
      const details = withMessage(detailsOf(thrown, { maxLength }));
      const text = JSON.stringify(details);
      if (text.length > MAX_DETAILS_LENGTH) continue;
      const word = wordOf(thrown);
      return [cut(word === "[object Object]" ? details.summary.join(": ") : word), text];
    }
  } catch {
    // A getter threw, or the value cannot be converted to a string.
  }
  return [cut(wordOf(thrown))];
}

/** Gives a thrown object that has no message one that lists its fields. */
function withMessage(details: ErrorDetails): ErrorDetails {
  if (details.summary[1] !== "[object Object]") return details;
  const fields = details.fields.map(([name, value]) => `${JSON.stringify(name)}:${value}`);
  return { ...details, summary: details.summary.with(1, `{${fields.join()}}`) };
}

/** Decodes a stored failure as frozen, plain data. */
export function failureOf(error: string, details: string | undefined): TaskFailure {
  return decode(error, details, plainOf);
}

/** Decodes a stored failure as an error to throw. */
export function thrownOf(error: string, details: string | undefined): Error {
  const thrown = decode(error, details, errorOf);
  // The handler ran, so the task as a whole is never `not-done`.
  return thrown.name === "ClusterError" ? Object.assign(thrown, { outcome: "unknown" }) : thrown;
}

/**
 * Decodes a failure's details. After a crash, or in the record of an earlier release, there are none, and the
 * name and message are then taken from the summary.
 */
function decode<T>(
  error: string,
  details: string | undefined,
  build: (details: ErrorDetails) => T,
): T {
  try {
    return build(JSON.parse(details!));
  } catch {
    const [, name = "Error", message = error] = /^(\w*(?:Error|Exception)): (.*)$/s.exec(error) ??
      [];
    return build({ summary: [name, message], fields: [], nested: [] });
  }
}

function plainOf({ summary: [name, message], stack, fields, nested }: ErrorDetails): TaskFailure {
  return Object.freeze({
    name: String(name),
    message: String(message),
    ...(typeof stack === "string" && { stack }),
    ...Object.fromEntries(fields.map(([field, text]) => [field, decodeValue(text)])),
    ...Object.fromEntries(nested.map(([field, inner]) => [
      field,
      Array.isArray(inner) ? Object.freeze(inner.map(plainOf)) : plainOf(inner),
    ])),
  });
}
