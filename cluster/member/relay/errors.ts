/**
 * Serializes what a handler threw, so that the caller gets an equivalent error on any member.
 *
 * @module
 */
import { HTTPException } from "hono/http-exception";
import { ClusterError } from "../../coordination/errors.ts";
import { detailsOf, type ErrorDetails, errorOf } from "../../store/error_details.ts";
import { decodeValue, encodeBasicValue } from "../../store/values.ts";
import { headersOf, listOf, relayedHeaders } from "../../../transport/server/headers.ts";
import { joined } from "../../../kit/pure/joined.ts";

/** Limits a message, a stack, a response body, and all fields of one error together. */
const MAX_LENGTH = 65_536;

interface EncodedError {
  readonly error: readonly string[];
  readonly details: string;
}

interface Details extends ErrorDetails {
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
    const details = detailsOf(error, { maxLength: MAX_LENGTH, extend: addResponse });
    return { error: details.summary, details: encodeBasicValue(details) };
  } catch {
    return { error: ["Error", "A handler threw a value that cannot be read"], details: "" };
  }
}

function addResponse(error: object, details: Details): void {
  if (!isHttpException(error)) return;
  const { status, res } = error;
  const body = res && responseBodies.get(res);
  const isComplete = res !== undefined && (body !== undefined || res.body === null);
  details.http = { status, headers: isComplete ? listOf(relayedHeaders(res)) : undefined, body };
}

/** Rebuilds the error. Without readable details, it has name and message. */
export function decodeError({ error: summary, details }: EncodedError): Error {
  let error: Error;
  try {
    error = errorOf(decodeValue(details) as Details, httpExceptionOf);
  } catch {
    error = errorOf({ summary, fields: [], nested: [] });
  }
  // The handler ran, so the call as a whole is never `not-done`.
  const hasOutcome = error instanceof ClusterError ||
    ("reason" in error && error.reason === "unknownMethod");
  return hasOutcome ? Object.assign(error, { outcome: "unknown" }) : error;
}

function httpExceptionOf({ summary: [, message = "", reason], http }: Details): Error | undefined {
  if (http === undefined || reason !== undefined) return undefined;
  const { status, headers, body } = http;
  const res = headers && new Response(body as BodyInit, { status, headers: headersOf(headers) });
  return new HTTPException(status as HTTPException["status"], { message, ...(res && { res }) });
}
