/**
 * `fetch` without a network.
 *
 * @module
 */
import { abortable } from "@std/async";
import { decoded } from "./decoding.ts";
import { isRedirect, redirected, repeatable } from "./redirect.ts";
import { isRequest } from "../kit/pure/fetch_classes.ts";
import { assertOptions } from "../kit/pure/arguments.ts";

/** A replacement for `fetch`. */
export type FetchFunction = (
  input: Request | URL | string,
  init?: RequestInit,
) => Promise<Response>;

/** Options of {@link memFetch}. */
export interface MemFetchOptions {
  /**
   * The base of relative URLs.
   *
   * @default {"http://mem.invalid"}
   */
  readonly baseUrl?: string;
}

/**
 * Creates a `fetch` that calls a handler in this process, so that a service can call itself without
 * a socket.
 *
 * Like `fetch`, it resolves for any status, follows redirects (to the same handler, whatever the
 * host), decompresses the body, and aborts with its signal, also while the body streams. Unlike `fetch`, it rejects with
 * the handler's errors.
 *
 * @example Usage
 * ```ts
 * import { memFetch } from "@ck/cluster/memconn";
 * import { assertEquals } from "@std/assert";
 *
 * const fetch = memFetch(async (request) => new Response(`${request.method} ${await request.text()}`));
 * const response = await fetch("/echo", { method: "POST", body: "hi" });
 * assertEquals(await response.text(), "POST hi");
 * ```
 */
export function memFetch(
  handler: (request: Request) => Response | Promise<Response>,
  options: MemFetchOptions = {},
): FetchFunction {
  assertOptions("create a fetch function", options, ["baseUrl"]);
  const { baseUrl = "http://mem.invalid" } = options;
  return async (input, init) => {
    let request = new Request(
      isRequest(input) ? ofGlobalClass(input) : new URL(input, baseUrl),
      init,
    );
    const signal = init?.signal ?? request.signal;
    for (let redirects = 0;; redirects++) {
      signal.throwIfAborted();
      const again = repeatable(request, init?.body);
      const pending = Promise.resolve(handler(request));
      // After an abort, no caller reads this body.
      pending.then(({ body }) => signal.aborted ? body?.cancel(signal.reason) : undefined)
        .catch(() => {});
      const response = await abortable(pending, signal);
      const location = isRedirect(response.status) ? response.headers.get("location") : null;
      if (location === null || request.redirect === "manual") {
        await again.drop();
        const own = request.method === "HEAD" ? withoutBody(response) : decoded(response);
        return received(own, { url: request.url, redirected: redirects > 0, signal });
      }
      if (request.redirect === "error" || redirects === MAX_REDIRECTS) {
        throw new TypeError(`Cannot fetch ${request.url} as it redirects to ${location}`);
      }
      await response.body?.cancel();
      request = await redirected(request, { status: response.status, location, again });
    }
  };
}

/** A server sends no body for `HEAD`, whatever its handler returns. */
function withoutBody(response: Response): Response {
  response.body?.cancel().catch(() => {});
  return new Response(null, response);
}

/** The constructor of `Request` accepts no request of another implementation. */
function ofGlobalClass(request: Request): Request {
  if ((request as object) instanceof Request) return request;
  const { url, method, headers, body, redirect, signal } = request;
  return new Request(
    url,
    { method, headers, body, redirect, signal, duplex: "half" } as RequestInit,
  );
}

/** The limit of `fetch` (https://fetch.spec.whatwg.org/#http-redirect-fetch). */
const MAX_REDIRECTS = 20;

/** Returns the response for the caller, with a body that the signal aborts. */
function received(
  response: Response,
  { signal, ...seen }: { url: string; redirected: boolean; signal: AbortSignal },
): Response {
  const body = response.body?.pipeThrough(new TransformStream(), { signal });
  const own = body === undefined ? response : new Response(body, response);
  for (const [name, value] of Object.entries(seen)) {
    Object.defineProperty(own, name, { value, configurable: true });
  }
  return own;
}
