/**
 * Real `Request` objects for handlers on Node. `new Request(request)` rejects those of
 * `@hono/node-server` unless that package may replace the global class, and middleware such as
 * Hono's `bodyLimit` and proxies make such copies.
 *
 * @module
 */
import type { Http2Bindings, HttpBindings } from "@hono/node-server";
import { dispatchAbort } from "./abort.ts";

type Bindings = HttpBindings | Http2Bindings;

const PLAIN_HOST = /^[\w.-]+(:\d+)?$/;
/** The abort reason that `@hono/node-server` gives other requests. */
const DISCONNECTED = "Client connection prematurely closed.";

const ABORT = Symbol();

/** Aborts the signal of a GET, as a disconnect does. */
export function abortRequest(request: Request): void {
  (request as { [ABORT]?(): void })[ABORT]?.();
}

/** Converts a request of `@hono/node-server`. */
export function realRequest(request: Request, bindings: Bindings): Request {
  const { url, method } = request;
  if (method === "GET" || method === "HEAD") return bodilessRequest(url, bindings);
  if (method === "TRACE") return request; // the constructor rejects this method
  const { headers, body, signal } = request;
  return new Request(url, { method, headers, signal, body, duplex: "half" } as RequestInit);
}

/** A GET over HTTP/1 with an ordinary host and path. `undefined`: `@hono/node-server` must validate it. */
export function plainGet(bindings: Bindings): Request | undefined {
  const { httpVersionMajor, method, url = "", socket } = bindings.incoming;
  if (httpVersionMajor !== 1 || method !== "GET") return undefined;
  const { host = "" } = bindings.incoming.headers;
  if (!PLAIN_HOST.test(host) || url[0] !== "/" || url.includes("\\")) return undefined;
  try {
    const scheme = "encrypted" in socket && socket.encrypted ? "https" : "http";
    return bodilessRequest(`${scheme}://${host}${url}`, bindings);
  } catch {
    return undefined;
  }
}

type Bodiless = new (url: string, bindings: Bindings) => Request;

let derived: { readonly from: typeof Request; readonly Bodiless: Bodiless } | undefined;

/** Follows the global class, which an application may replace at any time. */
function bodilessRequest(url: string, bindings: Bindings): Request {
  if (derived?.from !== Request) derived = { from: Request, Bodiless: bodilessClass(Request) };
  return new derived.Bodiless(url, bindings);
}

/** Passing a signal to the constructor costs five times as much as the rest of it, and few handlers read one. */
function bodilessClass(Base: typeof Request): Bodiless {
  return class extends Base {
    #controller: AbortController | undefined;

    constructor(url: string, { incoming, outgoing }: Bindings) {
      super(url, incoming.method === "GET" ? undefined : { method: "HEAD" });
      const { headers } = this;
      const { rawHeaders } = incoming;
      for (let at = 0; at < rawHeaders.length; at += 2) {
        if (rawHeaders[at]![0] !== ":") headers.append(rawHeaders[at]!, rawHeaders[at + 1]!);
      }
      outgoing.on("close", () => {
        if (!outgoing.writableFinished || incoming.aborted) this[ABORT]();
      });
    }

    override get signal(): AbortSignal {
      return (this.#controller ??= new AbortController()).signal;
    }

    [ABORT](): void {
      (this.#controller ??= new AbortController()).abort(DISCONNECTED);
      dispatchAbort(super.signal, DISCONNECTED);
    }
  };
}
