/**
 * An HTTP request on its way to an object.
 *
 * @module
 */
import { remoteAddressOf } from "../../transport/websocket/env.ts";
import { type Failure, unavailable } from "../failures.ts";
import { headersOf, listOf, type Message } from "../wire/messages.ts";
import type { OwnerEnd } from "./owner_connection.ts";
import { Pending, type Target } from "./pending.ts";

/** A body up to this length travels with its request; a longer one flows once the handler runs. */
const INLINE_BYTES = 64 * 1024;

type Body = Uint8Array | ReadableStream<Uint8Array> | null;

/** Has an object answer a request. */
export async function fetchFrom(target: Target, request: Request, env: unknown): Promise<Response> {
  const { method, url, headers, signal } = request;
  const head = { method, url, headers: listOf(headers), address: remoteAddressOf(request, env) };
  const body = method === "GET" || method === "HEAD" ? null : await bodyOf(request);
  signal.throwIfAborted();
  const pending = new PendingFetch(target, head, body);
  // Only until the head is here: Deno aborts the signal of every request that is answered. Later a server cancels the body.
  const hangUp = () => pending.hangUp(signal.reason);
  signal.addEventListener("abort", hangUp);
  target.route.submit(pending);
  try {
    return await pending.promise;
  } finally {
    signal.removeEventListener("abort", hangUp);
  }
}

async function bodyOf(request: Request): Promise<Body> {
  if (request.bodyUsed) {
    throw new TypeError("Cannot pass on a request as its body was read: read request.clone()");
  }
  if (!(Number(request.headers.get("content-length") ?? NaN) <= INLINE_BYTES)) return request.body;
  const bytes = new Uint8Array(await request.arrayBuffer());
  return bytes.length <= INLINE_BYTES ? bytes : new Response(bytes).body;
}

type Head = Pick<Message<"fetch">, "method" | "url" | "headers" | "address">;

class PendingFetch extends Pending<Response> {
  readonly #head: Head;
  readonly #body: Body;

  constructor(target: Target, head: Head, body: Body) {
    super(target);
    this.#head = head;
    this.#body = body;
    this.isRepeatable = head.method === "GET" || head.method === "HEAD";
    this.bytes = head.headers.reduce((sum, { length }) => sum + length, head.url.length) +
      (body instanceof Uint8Array ? body.length : 0);
  }

  send({ link, bodies }: OwnerEnd, ageMs: number): void {
    const { id, target: { route: { partition }, kind, key } } = this;
    const own = this.#body;
    const flows = own !== null && !(own instanceof Uint8Array);
    if (flows) bodies.send({ id, body: own, emit: (message) => link.send(message) });
    const body = flows ? "stream" : own ?? "none";
    link.send({ type: "fetch", id, partition, ageMs, kind, key, body, ...this.#head });
  }

  answer({ id, status, statusText, headers, hasBody }: Message<"head">, owner: OwnerEnd): void {
    const inflow = hasBody ? owner.bodies.expect(id) : undefined;
    // A short body is among the messages that came with the head.
    this.resolve(
      Promise.resolve().then(() =>
        new Response(inflow?.body(), { status, statusText, headers: headersOf(headers) })
      ),
    );
  }

  fail(reason: Failure): void {
    this.resolve(unavailable(reason, this.mayHaveRun));
  }

  hangUp(reason: unknown): void {
    this.target.route.withdraw(this);
    this.reject(reason);
  }
}
