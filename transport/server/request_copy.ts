/**
 * Copies a server's request. The global `Request` may be a library's, which does not accept the
 * runtime's own requests, so the copy has the class of the original.
 *
 * @module
 */

/** Returns a request with another URL or another body. */
export function copyOf(
  request: Request,
  change: { readonly url: string } | { readonly body: ReadableStream<Uint8Array> },
): Request {
  const Own = request.constructor as typeof Request;
  return "url" in change
    ? new Own(change.url, request)
    : new Own(request, { body: change.body, duplex: "half" } as RequestInit);
}
