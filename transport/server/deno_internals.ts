/**
 * The parts of Deno's requests and responses that only private symbols reach. The table of drains
 * tests them. In a version that lacks one, each function falls back to what the public API offers.
 *
 * @module
 */
import { disconnected, dispatchAbort } from "./abort.ts";
import type { NativeResponse } from "./native_response.ts";

type Private = Record<symbol, unknown>;

const MISSING = Symbol();
const CHUNK_BYTES = 64 * 1024;

function keyOf(object: object, description: string): symbol {
  return Object.getOwnPropertySymbols(object).find((one) => one.description === description) ??
    MISSING;
}

function privateOf(object: object, description: string, holder: object = object): unknown {
  return (object as Private)[keyOf(holder, description)];
}

/** The WebSocket of an upgrade's response. */
export function socketOf(response: Response): WebSocket | undefined {
  return privateOf(response, "[[associated_ws]]") as WebSocket | undefined;
}

/** Aborts a request's signal, as a disconnect does. */
export function abortRequest({ signal }: Request): void {
  const abort = privateOf(signal, "[[signalAbort]]", AbortSignal.prototype);
  if (typeof abort === "function") abort.call(signal, disconnected());
  else dispatchAbort(signal, disconnected());
}

let bodyKeys: readonly [lazy: symbol, inner: symbol] | undefined;

/** A body that is not a stream. Reading `body` instead would take every response off Deno's fast path. */
export function staticBodyOf(
  Native: NativeResponse,
  response: Response,
): string | Uint8Array | undefined {
  const [lazy, inner] = bodyKeys ??= [
    keyOf(new Native(""), "lazy static body"),
    keyOf(new Native(""), "response"),
  ];
  const fields = response as unknown as Private;
  const body = fields[lazy] ??
    (fields[inner] as { body?: { streamOrStatic?: { body?: unknown } } } | undefined)?.body
      ?.streamOrStatic?.body;
  return typeof body === "string" || body instanceof Uint8Array ? body : undefined;
}

/** Returns a copy for which `completed` settles only near the end of the body. It costs more to send. */
export function streamed(
  Native: NativeResponse,
  response: Response,
  source: string | Uint8Array,
): Response {
  const bytes = typeof source === "string" ? new TextEncoder().encode(source) : source;
  let at = 0;
  const body = new ReadableStream(
    {
      pull: (sink) =>
        at < bytes.length ? sink.enqueue(bytes.subarray(at, at += CHUNK_BYTES)) : sink.close(),
    },
    { highWaterMark: 0 },
  );
  const copy = new Native(body, response);
  copy.headers.set("content-length", `${bytes.length}`);
  return copy;
}
