/**
 * Real `Request` objects for handlers on Node. `new Request(request)` rejects those of
 * `@hono/node-server` unless that package may replace the global class, and middleware such as
 * Hono's `bodyLimit` and proxies make such copies.
 *
 * @module
 */
import type { Http2Bindings, HttpBindings } from "@hono/node-server";

type Bindings = HttpBindings | Http2Bindings;

/** Converts a request of `@hono/node-server`. */
export function realRequest(request: Request, bindings: Bindings): Request {
  const { url, method } = request;
  if (method === "GET" || method === "HEAD") return new BodilessRequest(request, bindings);
  if (method === "TRACE") return request; // the constructor rejects this method
  const { headers, body, signal } = request;
  return new Request(url, { method, headers, signal, body, duplex: "half" } as RequestInit);
}

/** Passing a signal to the constructor costs five times as much as the rest of it, and few handlers read one. */
class BodilessRequest extends Request {
  readonly #source: Request;

  constructor(source: Request, { incoming, outgoing }: Bindings) {
    super(source.url, source.method === "GET" ? undefined : { method: source.method });
    this.#source = source;
    const { headers } = this;
    const { rawHeaders } = incoming;
    for (let at = 0; at < rawHeaders.length; at += 2) {
      if (rawHeaders[at]![0] !== ":") headers.append(rawHeaders[at]!, rawHeaders[at + 1]!);
    }
    outgoing.on("close", () => {
      if (!outgoing.writableFinished || incoming.aborted) queueMicrotask(() => this.#abortCopies());
    });
  }

  override get signal(): AbortSignal {
    return this.#source.signal;
  }

  /** Copies and `fetch(request)` follow the built-in signal, whose controller is private. */
  #abortCopies(): void {
    const { aborted, reason } = this.signal;
    if (!aborted) return;
    const builtIn = Reflect.get(Request.prototype, "signal", this);
    Object.defineProperties(builtIn, { aborted: { value: true }, reason: { value: reason } });
    builtIn.dispatchEvent(new Event("abort"));
  }
}
