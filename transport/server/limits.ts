/**
 * The limits of `listen()` on time and size.
 *
 * @module
 */
import { misuse } from "../../kit/pure/options.ts";
import { BASE_PATH } from "../http2/protocol.ts";
import type { Handler } from "./guard.ts";
import type { ListenOptions } from "./listen_types.ts";
import { copyOf } from "./request_copy.ts";

const HEADERS_TIMEOUT_MS = 15_000;
/** Load balancers commonly reuse a connection for 60 s, and fail a request if it closes under them. */
const KEEP_ALIVE_MS = 120_000;
/** Bun accepts at most 255 s. */
const MAX_TIMEOUT_MS = 240_000;

/** The largest finite value of each option. */
export const MAX_LIMITS: Readonly<Record<string, number>> = {
  headersTimeoutMs: MAX_TIMEOUT_MS,
  idleTimeoutMs: MAX_TIMEOUT_MS,
  maxBodyBytes: Number.MAX_SAFE_INTEGER,
};

/** @throws {RangeError} When a limit is out of range. */
export function assertLimits(options: ListenOptions): void {
  for (const [name, max] of Object.entries(MAX_LIMITS)) {
    const value = Reflect.get(options, name);
    if (value === undefined || value === Infinity) continue;
    if (Number.isInteger(value) && value >= 1 && value <= max) continue;
    throw new RangeError(
      misuse("listen", `'${name}' must be an integer from 1 to ${max}, or Infinity`, value),
    );
  }
}

/** The effective timeouts, with 0 for none, as the runtimes take them. `keepAliveMs` applies between requests. */
export function timeoutsOf(
  { headersTimeoutMs = HEADERS_TIMEOUT_MS, idleTimeoutMs }: ListenOptions,
): { readonly headersMs: number; readonly idleMs: number; readonly keepAliveMs: number } {
  const orZero = (ms: number): number => ms === Infinity ? 0 : ms;
  return {
    headersMs: orZero(Math.min(headersTimeoutMs, idleTimeoutMs ?? Infinity)),
    idleMs: orZero(idleTimeoutMs ?? Infinity),
    keepAliveMs: orZero(idleTimeoutMs ?? KEEP_ALIVE_MS),
  };
}

/** Wraps a handler so that it never reads more than `maxBytes` of a body. */
export function limitingBodies(handler: Handler, maxBytes: number = Infinity): Handler {
  if (maxBytes === Infinity) return handler;
  return (request, env) => {
    const { method, headers } = request;
    if (
      method === "GET" || method === "HEAD" || new URL(request.url).pathname.startsWith(BASE_PATH)
    ) {
      return handler(request, env);
    }
    const length = headers.has("transfer-encoding") ? null : headers.get("content-length");
    if (Number(length) > maxBytes) return tooLarge();
    return length !== null || request.body === null
      ? handler(request, env)
      : countBody(request, maxBytes, (copy) => handler(copy, env));
  };
}

async function countBody(request: Request, maxBytes: number, handler: Handler): Promise<Response> {
  let bytes = 0;
  const counter = new TransformStream<Uint8Array, Uint8Array>({
    transform(chunk, sink) {
      if ((bytes += chunk.length) <= maxBytes) sink.enqueue(chunk);
      else sink.error(new RangeError(`The request body exceeds 'maxBodyBytes' (${maxBytes})`));
    },
  });
  // Cancelling the body would close the connection before the 413 is sent.
  const body = request.body!.pipeThrough(counter, { preventCancel: true });
  try {
    const response = await handler(copyOf(request, { body }));
    if (bytes <= maxBytes) return response;
    await response.body?.cancel();
  } catch (error) {
    if (bytes <= maxBytes) throw error;
  }
  return tooLarge();
}

function tooLarge(): Response {
  return new Response(null, { status: 413, headers: { connection: "close" } });
}
