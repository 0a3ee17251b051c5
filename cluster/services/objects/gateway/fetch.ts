/**
 * Forwards an HTTP request to an object.
 *
 * @module
 */
import { headersOf, listOf } from "../../../../transport/server/headers.ts";
import { remoteAddressOf } from "../../../../transport/websocket/env.ts";
import { type Failure, unavailable } from "../failures.ts";
import type { Message } from "../wire/messages.ts";
import type { Channel } from "../wire/bodies.ts";
import type { Route } from "./route.ts";
import { PendingRequest, type Target } from "./pending.ts";

/**
 * A body up to this length is sent with its request; a longer one streams once the handler runs.
 */
const INLINE_BYTES = 64 * 1024;

type Body = Uint8Array | ReadableStream<Uint8Array> | null;

/** Sends a request to an object and returns its response. */
export async function fetchFrom(
  route: Pick<Route, "submit" | "cancel">,
  target: Target,
  request: Request,
  env: unknown,
  trace: string = "",
): Promise<Response> {
  const { method, url, headers, signal } = request;
  const head = {
    method,
    url,
    headers: listOf(headers),
    address: remoteAddressOf(request, env),
    trace,
  };
  const body = method === "GET" || method === "HEAD" ? null : await bodyOf(request);
  signal.throwIfAborted();
  const pending = new PendingFetch(target, head, body);
  // Only until the head arrives: Deno aborts the signal of every completed request. After that, a server cancels the body.
  const abort = () => {
    route.cancel(pending);
    pending.reject(signal.reason);
  };
  signal.addEventListener("abort", abort);
  route.submit(pending);
  try {
    return await pending.promise;
  } finally {
    signal.removeEventListener("abort", abort);
  }
}

async function bodyOf(request: Request): Promise<Body> {
  if (request.bodyUsed) {
    throw new TypeError("Cannot forward a request as its body was read: read request.clone()");
  }
  if (!(Number(request.headers.get("content-length") ?? NaN) <= INLINE_BYTES)) return request.body;
  const bytes = new Uint8Array(await request.arrayBuffer());
  return bytes.length <= INLINE_BYTES ? bytes : new Response(bytes).body;
}

type Head = Pick<Message<"fetch">, "method" | "url" | "headers" | "address" | "trace">;

class PendingFetch extends PendingRequest<Response> {
  readonly #head: Head;
  readonly #body: Body;

  constructor(target: Target, head: Head, body: Body) {
    super(target);
    this.#head = head;
    this.#body = body;
    this.isIdempotent = head.method === "GET" || head.method === "HEAD";
    this.bytes = head.headers.reduce((sum, { length }) => sum + length, head.url.length) +
      (body instanceof Uint8Array ? body.length : 0);
  }

  send({ link, bodies }: Channel, ageMs: number): void {
    const { id, target: { partition, kind, key } } = this;
    const source = this.#body;
    const isStream = source !== null && !(source instanceof Uint8Array);
    if (isStream) bodies.send({ id, body: source, emit: (message) => link.send(message) });
    const body = isStream ? "stream" : source ?? "none";
    link.send({ type: "fetch", id, partition, ageMs, kind, key, body, ...this.#head });
  }

  complete({ id, status, statusText, headers, hasBody }: Message<"head">, owner: Channel): void {
    const incoming = hasBody ? owner.bodies.expect(id) : undefined;
    // Waits a microtask: a short body arrives in the same batch as the head.
    this.resolve(
      Promise.resolve().then(() =>
        new Response(incoming?.body(), { status, statusText, headers: headersOf(headers) })
      ),
    );
  }

  fail(reason: Failure): void {
    this.resolve(unavailable(reason, this.mayHaveRun));
  }
}
