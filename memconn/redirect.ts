/**
 * Redirects as `fetch` follows them (https://fetch.spec.whatwg.org/#http-redirect-fetch).
 *
 * @module
 */

/** A body that can be sent again. */
export interface Repeatable {
  /**
   * Returns the body again, or `null` if there was none.
   * @throws {TypeError} When it was a stream, which is consumed.
   */
  take(): BodyInit | null;
  /** Releases the body. */
  drop(): Promise<void>;
}

/** Headers that describe a body, and are removed with it. */
const BODY_HEADERS = [
  "content-encoding",
  "content-language",
  "content-location",
  "content-type",
  "content-length",
];

/** Headers that are for one origin only. */
const ORIGIN_HEADERS = ["authorization", "cookie", "proxy-authorization", "host"];

/** Whether a status is a redirect. */
export function isRedirect(status: number): boolean {
  return [301, 302, 303, 307, 308].includes(status);
}

/**
 * Retains a request's body for a redirect that needs it. `given` is the body's source, if known.
 */
export function repeatable(request: Request, given: BodyInit | null | undefined): Repeatable {
  const stays = () => Promise.resolve();
  if (request.body === null) return { take: () => null, drop: stays };
  if (given instanceof ReadableStream) {
    return {
      take: () => {
        throw new TypeError(`Cannot follow a redirect of ${request.url} as its body is a stream`);
      },
      drop: stays,
    };
  }
  if (given !== undefined && given !== null) return { take: () => given, drop: stays };
  const copy = request.clone();
  return { take: () => copy.body, drop: () => copy.body?.cancel() ?? stays() };
}

/** The request that follows a redirect. */
export async function redirected(
  request: Request,
  { status, location, again }: { status: number; location: string; again: Repeatable },
): Promise<Request> {
  const url = new URL(location, request.url);
  if (!/^https?:$/.test(url.protocol)) {
    throw new TypeError(`Cannot fetch ${request.url} as it redirects to ${location}`);
  }
  url.hash ||= new URL(request.url).hash;
  const headers = new Headers(request.headers);
  let { method } = request;
  let body: BodyInit | null = null;
  const isPost = method === "POST" && (status === 301 || status === 302);
  if (isPost || status === 303 && method !== "GET" && method !== "HEAD") {
    method = "GET";
    for (const name of BODY_HEADERS) headers.delete(name);
    await again.drop();
  } else {
    body = again.take();
  }
  if (url.origin !== new URL(request.url).origin) {
    for (const name of ORIGIN_HEADERS) headers.delete(name);
  }
  const { redirect, signal } = request;
  return new Request(
    url,
    { method, headers, body, redirect, signal, duplex: "half" } as RequestInit,
  );
}
