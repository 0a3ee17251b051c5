/**
 * Recognizes the classes of `fetch`. `instanceof` does not do, since an application may replace the
 * global classes, as undici's `install()` does, and objects of both kinds then exist.
 *
 * @module
 */

function tagOf(value: unknown): unknown {
  return (value as { [Symbol.toStringTag]?: unknown } | null | undefined)?.[Symbol.toStringTag];
}

/** Whether a value is a `Request` of any implementation. */
export function isRequest(value: unknown): value is Request {
  return tagOf(value) === "Request";
}

/** Whether a value is a `Response` of any implementation. */
export function isResponse(value: unknown): value is Response {
  return tagOf(value) === "Response";
}
