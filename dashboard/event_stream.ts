/**
 * The headers of a stream of server-sent events. They keep `etag()`, `compress()` and nginx from
 * waiting for its end. The tag is unique, so that a client that reconnects never gets 304.
 */
export function eventStreamHeaders(): Record<string, string> {
  return {
    "content-type": "text/event-stream",
    "cache-control": "no-cache, no-transform",
    "x-accel-buffering": "no",
    etag: `"${crypto.randomUUID()}"`,
  };
}
