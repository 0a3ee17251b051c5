/**
 * Serializes what a handler threw, so that the caller gets an equivalent error on any member.
 *
 * @module
 */
import { HTTPException } from "hono/http-exception";
import { ClusterError } from "../../coordination/errors.ts";
import { decodeValue, encodeValue } from "../../store/values.ts";
import { relayedHeaders } from "../../transport/server/headers.ts";
import { joined } from "../../transport/_joined.ts";
import { headersOf, listOf, type Message } from "./messages.ts";

/** Limits a message, a stack, a response body, and all fields of one error together. */
const MAX_LENGTH = 65_536;
/** Limits the causes and aggregated errors below one error, which may form a cycle. */
const MAX_NESTED_ERRORS = 16;
/** Limits the fields that are examined, since each may be encoded up to the limit and then dropped. */
const MAX_FIELDS = 256;
const BUILT_IN = [TypeError, RangeError, SyntaxError, ReferenceError, URIError, EvalError];

type EncodedError = Pick<Message<"threw">, "error" | "details">;

interface Details {
  /** Name, message and, for a `ClusterError`, the reason. */
  readonly summary: readonly string[];
  stack?: string;
  readonly fields: [name: string, encodedValue: string][];
  /** Fields that hold an error or a list of errors, such as `cause` and `errors`. */
  readonly nested: [name: string, value: Details | Details[]][];
  http?: { status: number; headers?: readonly string[] | undefined; body?: Uint8Array | undefined };
}

const responseBodies = new WeakMap<Response, Uint8Array>();

/** By shape, since the application may load its own copy of Hono. */
function isHttpException(error: unknown): error is HTTPException {
  return error instanceof Error && "getResponse" in error && "res" in error && "status" in error;
}

/**
 * Buffers the custom response of an `HTTPException` for {@link encodeError}, which cannot wait.
 * Returns `undefined` when there is nothing to read. Never throws or rejects.
 */
export function bufferResponseOf(error: unknown): Promise<void> | undefined {
  try {
    if (isHttpException(error) && error.res?.body) return buffer(error.res).catch(() => {});
  } catch {
    // A getter of the error threw.
  }
}

async function buffer(response: Response): Promise<void> {
  const reader = response.clone().body!.getReader();
  const chunks: Uint8Array[] = [];
  for (let bytes = 0; bytes <= MAX_LENGTH;) {
    const { done, value } = await reader.read();
    if (done) return void responseBodies.set(response, joined(chunks));
    chunks.push(value);
    bytes += value.length;
  }
  for (const stream of [reader, response.body!]) stream.cancel().catch(() => {});
}

/** Encodes any thrown value. Never throws. */
export function encodeError(error: unknown): EncodedError {
  try {
    const details = detailsOf(error, { remaining: MAX_NESTED_ERRORS });
    return { error: details.summary, details: encodeValue(details) };
  } catch {
    return { error: ["Error", "A handler threw a value that cannot be read"], details: "" };
  }
}

function summaryOf(error: unknown): readonly string[] {
  const { name = "Error", message = error } = Object(error) as Partial<Error>;
  const summary = [name, message].map((part) =>
    isLongList(part) ? Object.prototype.toString.call(part) : String(part).slice(0, MAX_LENGTH)
  );
  // By name, as the error may come from another copy of the package.
  const reason = name === "ClusterError" && (error as ClusterError).reason;
  return typeof reason === "string" ? [...summary, reason.slice(0, MAX_LENGTH)] : summary;
}

/** Whether a value has too many elements to print or enumerate. */
function isLongList(value: unknown): boolean {
  return (Array.isArray(value) || ArrayBuffer.isView(value)) &&
    (value as unknown[]).length > MAX_LENGTH;
}

function detailsOf(error: unknown, nestedErrors: { remaining: number }): Details {
  const details: Details = { summary: summaryOf(error), fields: [], nested: [] };
  if (typeof error !== "object" || error === null || isLongList(error)) return details;
  const source = error as Record<string, unknown>;
  if (typeof source.stack === "string") details.stack = source.stack.slice(0, MAX_LENGTH);
  if (isHttpException(error)) {
    const { status, res } = error;
    const body = res && responseBodies.get(res);
    const isComplete = res !== undefined && (body !== undefined || res.body === null);
    details.http = { status, headers: isComplete ? listOf(relayedHeaders(res)) : undefined, body };
  }
  let length = 0;
  const names = Object.keys(error).slice(0, MAX_FIELDS);
  for (const name of new Set(["code", "status", "cause", "errors", ...names])) {
    if (name === "name" || name === "message" || name === "stack") continue;
    try {
      const value = source[name];
      if (value === undefined) continue;
      const list: unknown[] = Array.isArray(value) ? value.slice(0, MAX_LENGTH) : [value];
      if (list.some((one) => one instanceof Error)) {
        const nested = list.filter(() => nestedErrors.remaining-- > 0)
          .map((one) => detailsOf(one, nestedErrors));
        if (nested.length > 0) {
          details.nested.push([name, Array.isArray(value) ? nested : nested[0]!]);
        }
        continue;
      }
      const encoded = encodeValue(value, undefined, MAX_LENGTH - length - name.length);
      length += name.length + encoded.length;
      details.fields.push([name, encoded]);
    } catch {
      // The field is too large or not plain data, or its getter threw.
    }
  }
  return details;
}

/** Rebuilds the error. Without readable details, as from an older member, it has name and message. */
export function decodeError({ error: summary, details }: EncodedError): Error {
  let error: Error;
  try {
    error = errorOf(decodeValue(details) as Details);
  } catch {
    error = errorOf({ summary, fields: [], nested: [] });
  }
  // The handler ran, so the call as a whole is never `not-done`.
  const hasOutcome = error instanceof ClusterError ||
    ("reason" in error && error.reason === "unknownMethod");
  return hasOutcome ? Object.assign(error, { outcome: "unknown" }) : error;
}

function errorOf(details: Details): Error {
  const error = instantiate(details);
  const define = (name: string, value: unknown, enumerable = name !== "cause") =>
    Object.defineProperty(error, name, { value, enumerable, writable: true, configurable: true });
  const [name = "Error"] = details.summary;
  if (error.name !== name) define("name", name);
  if (details.stack !== undefined) define("stack", details.stack, false);
  for (const [name, encoded] of details.fields) define(name, decodeValue(encoded));
  for (const [name, value] of details.nested) {
    define(name, Array.isArray(value) ? value.map(errorOf) : errorOf(value));
  }
  return error;
}

function instantiate({ summary: [name, message = "", reason], http }: Details): Error {
  if (reason !== undefined) return new ClusterError(reason, message);
  if (http !== undefined) {
    const { status, headers, body } = http;
    const res = headers && new Response(body as BodyInit, { status, headers: headersOf(headers) });
    return new HTTPException(status as HTTPException["status"], { message, ...(res && { res }) });
  }
  if (name === "AggregateError") return new AggregateError([], message);
  return new (BUILT_IN.find((type) => type.name === name) ?? Error)(message);
}
