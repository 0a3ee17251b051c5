/**
 * Normalizes an object's response, so that clients get the same one from every runtime and server.
 *
 * @module
 */
import { misuse } from "../../../../kit/pure/options.ts";
import { assertSendable, relayedHeaders } from "../../../../transport/server/headers.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";

/** Bounds the measuring of a stream that produces small chunks without ever waiting. */
const MAX_MEASURED_CHUNKS = 1_024;

/** The parts of a response that are relayed to the gateway. */
export type RelayedResponse = Pick<Response, "status" | "statusText" | "headers" | "body">;

/** Validates the result of a `fetch` handler. @throws {TypeError} When it cannot be sent. */
export function relayedResponse(value: unknown): RelayedResponse {
  const response = value as Response | undefined;
  if (
    !(typeof response?.headers?.has === "function" && response.status >= 200 && !response.bodyUsed)
  ) {
    throw new TypeError(misuse("respond", "'fetch' must return an unread Response", value));
  }
  const headers = relayedHeaders(response);
  assertSendable(headers);
  const { status, statusText, body } = response;
  // Bun does not reveal that a body was a string, and each server has a different default.
  if (body !== null && !headers.has("content-type")) {
    headers.set("content-type", "text/plain;charset=UTF-8");
  }
  return { status, statusText, headers, body };
}

/** Drops the body for a HEAD request, and declares its length if it ends before `defer` calls back. */
export async function headResponse(
  response: RelayedResponse,
  defer: (callback: () => void) => void,
): Promise<RelayedResponse> {
  const { headers, body } = response;
  if (body === null || headers.has("content-length")) return response;
  const reader = body.getReader();
  const nextTurn = new Promise<undefined>((resolve) => defer(() => resolve(undefined)));
  let bytes = 0;
  for (let chunks = 0; chunks < MAX_MEASURED_CHUNKS && bytes <= MAX_MESSAGE_BYTES; chunks++) {
    const read = await Promise.race([reader.read(), nextTurn]).catch(() => undefined);
    if (read?.done) headers.set("content-length", String(bytes));
    if (!(read?.value instanceof Uint8Array)) break;
    bytes += read.value.length;
  }
  reader.cancel().catch(() => {});
  return { ...response, body: null };
}
