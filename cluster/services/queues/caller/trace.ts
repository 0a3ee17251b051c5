/**
 * Formats a kept failure for operators.
 *
 * @module
 */
import type { TaskFailure } from "./types.ts";

/**
 * Formats the stack of a failure and, indented, those of its causes and inner errors. Plain fields
 * are left out.
 */
export function traceOf(
  failure: TaskFailure,
  format: (one: TaskFailure) => string = withMessage,
): string {
  const lines = [format(failure)];
  for (const [field, value] of Object.entries(failure)) {
    for (const inner of [value].flat()) {
      if (!hasStack(inner)) continue;
      lines.push(`  [${field}] ${traceOf(inner, format).replaceAll("\n", "\n  ")}`);
    }
  }
  return lines.join("\n");
}

/**
 * Formats only an error's type and stack frames. This is for readers without the secret, since a
 * message may quote the task's data.
 */
export function withoutMessage({ name, message, stack }: TaskFailure): string {
  const lines = typeof stack === "string" ? stack.replace(`: ${message}`, "").split("\n") : [];
  const type = /^\w*(Error|Exception)$/.test(name) ? name : "Error";
  return [type, ...lines.filter((line) => /^ {4}at .*(:\d+|\))$/.test(line))].join("\n");
}

function withMessage(failure: TaskFailure): string {
  const heading = `${failure.name}: ${failure.message}`;
  if (!hasStack(failure)) return heading;
  // A stack lacks the message if that was assigned later.
  return failure.stack.includes(failure.message) ? failure.stack : `${heading}\n${failure.stack}`;
}

function hasStack(value: unknown): value is TaskFailure & { readonly stack: string } {
  const { name, message, stack } = Object(value);
  return [name, message, stack].every((part) => typeof part === "string");
}
