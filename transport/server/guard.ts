/**
 * Keeps errors in a server's callbacks from crashing the process or leaking to clients.
 *
 * @module
 */
import { harmless, lastResort, logtape } from "../../kit/logger.ts";
import { assertSendable, hasHopByHop, isDecoded, relayedHeaders } from "./headers.ts";
import { httpVersionMajor } from "../http2/http_version.ts";

/** A server's request handler. */
export type Handler = (request: Request, env?: unknown) => Response | Promise<Response>;

/** Logs to LogTape if the application has it, and otherwise to the console. */
export function logFailure(message: string, error: unknown): void {
  harmless(logtape()).error(message, { error });
  lastResort("error", message, { error });
}

/** Wraps a handler so that it always gives a response that can be sent. By itself Bun shows clients an error's stack, and Node logs nothing. */
export function guarded(handler: Handler): Handler {
  return (request, env) => {
    try {
      const response = handler(request, env);
      if (typeof (response as Promise<Response>)?.then !== "function") {
        return sendable(response as Response, request, env);
      }
      return Promise.resolve(response).then((response) => sendable(response, request, env))
        .catch((error) => failed(error, request));
    } catch (error) {
      return failed(error, request);
    }
  };
}

function failed(error: unknown, request: Request): Response {
  if (!request.signal.aborted) logFailure("a request handler failed", error);
  const isTimeout = error instanceof Error && error.name === "TimeoutError";
  return new Response(null, { status: isTimeout ? 504 : 500 });
}

function sendable(response: Response, request: Request, env: unknown): Response {
  // Not by `instanceof`: servers on Node replace the global class.
  if (typeof response?.headers?.has !== "function" || !response.status || response.bodyUsed) {
    throw new TypeError("Cannot respond as 'fetch' must return an unread Response");
  }
  const { status, statusText, headers } = response;
  const needsCare = assertSendable(headers);
  if (status === 101) return response;
  const isMalformed = needsCare && hasHopByHop(headers) && httpVersionMajor(request, env) === 2;
  // Without a stream, Deno responds to HEAD with `content-length: 0`.
  const needsStream = "Deno" in globalThis && status === 200 && request.method === "HEAD" &&
    !headers.has("content-length") && response.body === null;
  if (!isMalformed && !needsStream && !(needsCare && isDecoded(response))) return response;
  const body = needsStream
    ? new ReadableStream({ pull: (sink) => sink.close() }, { highWaterMark: 0 })
    : response.body;
  return new Response(body, { status, statusText, headers: relayedHeaders(response) });
}

/** Calls `tls.onHandshakeFailed`, and logs what it throws or rejects with. */
export function reportHandshake(
  tls: { readonly onHandshakeFailed?: (error: Error) => void },
  error: Error,
): void {
  new Promise((resolve) => resolve(tls.onHandshakeFailed?.(error)))
    .catch((thrown) => logFailure("'onHandshakeFailed' threw", thrown));
}
