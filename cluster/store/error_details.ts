/**
 * Converts a thrown value to bounded plain data and back, for objects and queues.
 *
 * @module
 */
import { ClusterError } from "../coordination/errors.ts";
import { decodeValue, encodeBasicValue } from "./values.ts";

/** Limits the causes and aggregated errors below one error, which may form a cycle. */
const MAX_NESTED_ERRORS = 16;
/** Limits the fields that are examined, since each may be encoded up to the limit and then dropped. */
const MAX_FIELDS = 256;
const MAX_ELEMENTS = 65_536;
const BUILT_IN = [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError];

/** A thrown value. */
export interface ErrorDetails {
  /** Name, message and, for a `ClusterError`, the reason. */
  readonly summary: readonly string[];
  stack?: string;
  readonly fields: [name: string, encodedValue: string][];
  /** Fields that hold an error or a list of errors, such as `cause` and `errors`. */
  readonly nested: [name: string, value: ErrorDetails | ErrorDetails[]][];
}

/** Options of {@link detailsOf}. */
export interface DetailsOptions {
  /** Limits a message, a stack, and all fields of one error together. */
  readonly maxLength: number;
  /** Adds to the details of the error, and of each one below it. */
  readonly extend?: (error: object, details: ErrorDetails) => void;
}

function summaryOf(error: unknown, maxLength: number): readonly string[] {
  const { name = "Error", message = error } = Object(error) as Partial<Error>;
  const summary = [name, message].map((part) =>
    isLongList(part) ? Object.prototype.toString.call(part) : String(part).slice(0, maxLength)
  );
  // By name, as the error may come from another copy of the package.
  const reason = name === "ClusterError" && (error as ClusterError).reason;
  return typeof reason === "string" ? [...summary, reason.slice(0, maxLength)] : summary;
}

/** Whether a value has too many elements to print or enumerate. */
function isLongList(value: unknown): boolean {
  return (Array.isArray(value) || ArrayBuffer.isView(value)) &&
    (value as unknown[]).length > MAX_ELEMENTS;
}

/** @throws When the value's name, message or stack cannot be read. */
export function detailsOf(
  error: unknown,
  options: DetailsOptions,
  nestedErrors: { remaining: number } = { remaining: MAX_NESTED_ERRORS },
): ErrorDetails {
  const { maxLength, extend } = options;
  const details: ErrorDetails = { summary: summaryOf(error, maxLength), fields: [], nested: [] };
  if (typeof error !== "object" || error === null || isLongList(error)) return details;
  const source = error as Record<string, unknown>;
  if (typeof source.stack === "string") details.stack = source.stack.slice(0, maxLength);
  extend?.(error, details);
  let length = 0;
  const names = Object.keys(error).slice(0, MAX_FIELDS);
  for (const name of new Set(["code", "status", "cause", "errors", ...names])) {
    if (name === "name" || name === "message" || name === "stack") continue;
    try {
      const value = source[name];
      if (value === undefined) continue;
      const list: unknown[] = Array.isArray(value) ? value.slice(0, MAX_ELEMENTS) : [value];
      if (list.some((one) => one instanceof Error)) {
        const nested = list.filter(() => nestedErrors.remaining-- > 0)
          .map((one) => detailsOf(one, options, nestedErrors));
        if (nested.length > 0) {
          details.nested.push([name, Array.isArray(value) ? nested : nested[0]!]);
        }
        continue;
      }
      const encoded = encodeBasicValue(value, maxLength - length - name.length);
      length += name.length + encoded.length;
      details.fields.push([name, encoded]);
    } catch {
      // The field is too large or not plain data, or its getter threw.
    }
  }
  return details;
}

/** @param create Instantiates the errors of the classes that it knows. */
export function errorOf(
  details: ErrorDetails,
  create?: (details: ErrorDetails) => Error | undefined,
): Error {
  const error = create?.(details) ?? instantiate(details);
  const define = (name: string, value: unknown, enumerable = name !== "cause") =>
    Object.defineProperty(error, name, { value, enumerable, writable: true, configurable: true });
  const [name = "Error"] = details.summary;
  if (error.name !== name) define("name", name);
  if (details.stack !== undefined) define("stack", details.stack, false);
  for (const [name, encoded] of details.fields) define(name, decodeValue(encoded));
  for (const [name, value] of details.nested) {
    define(
      name,
      Array.isArray(value) ? value.map((one) => errorOf(one, create)) : errorOf(value, create),
    );
  }
  return error;
}

function instantiate({ summary: [name, message = "", reason] }: ErrorDetails): Error {
  if (reason !== undefined) return new ClusterError(reason, message);
  if (name === "AggregateError") return new AggregateError([], message);
  return new (BUILT_IN.find((type) => type.name === name) ?? Error)(message);
}
