import { isSafe } from "./retry.ts";

/**
 * A `fetch` that sends an unsafe request at most once, so that a refused connection proves that nothing was done. When a connection that
 * was used before breaks, Deno repeats every request whose body is no stream, and Bun every PUT and DELETE; both report only the second attempt.
 */
export function fetchOnce(url: string, init: RequestInit): Promise<Response> {
  const { method = "GET", body = null } = init;
  if ("Bun" in globalThis && /^(PUT|DELETE)$/i.test(method)) {
    return fetch(url, { ...init, keepalive: false });
  }
  if (!("Deno" in globalThis) || isSafe(method) || body instanceof ReadableStream) {
    return fetch(url, init);
  }
  const written = new Response(body, { headers: init.headers ?? {} }); // adds the content type
  void written.bodyUsed; // the class of `@hono/node-server` adds it only now
  const stream = new ReadableStream({
    async start(sink) {
      if (body !== null) sink.enqueue(await written.bytes());
      sink.close();
    },
  });
  return fetch(
    url,
    { ...init, headers: written.headers, body: stream, duplex: "half" } as RequestInit,
  );
}
