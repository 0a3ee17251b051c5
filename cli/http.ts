/**
 * One request for JSON. It uses `node:http`, as `fetch` takes certificates in another way on each runtime, and gives up on a long drain.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { Agent, type IncomingMessage, request as httpRequest } from "node:http";
import { request as httpsRequest } from "node:https";
import { duration } from "../dashboard/core/words.ts";
import { abortable } from "@std/async";
import { isLoopbackAddr } from "../kit/pure/ip.ts";
import { timeout } from "../kit/scheduling/system_timeouts.ts";

/** Far more than the status of the largest cluster. */
const MAX_BYTES = 64 * 1024 * 1024;

/** Options of {@link exchange}. */
export interface ExchangeOptions {
  readonly authorization: string | undefined;
  /** With a body it is a POST. */
  readonly body?: object;
  readonly tls: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** `json` is `undefined` when the body is no object in JSON. */
export interface JsonResponse {
  readonly code: number;
  readonly json: Readonly<Record<string, unknown>> | undefined;
}

/** Follows no redirection. @throws {Error} When no complete response arrives in time. */
export async function exchange(url: string, options: ExchangeOptions): Promise<JsonResponse> {
  const { authorization, body, tls, timeoutMs, signal } = options;
  signal.throwIfAborted();
  const isSecure = url.startsWith("https:");
  // Deno would hand a request for loopback to HTTP_PROXY, and with it the secret.
  const isDirect = !isSecure && isLoopbackAddr(new URL(url).host);
  const request = (isSecure ? httpsRequest : httpRequest)(url, {
    ...tls,
    agent: isDirect && new Agent({ proxyEnv: {} } as object),
    method: body === undefined ? "GET" : "POST",
    headers: {
      accept: "application/json",
      connection: "keep-alive", // members take `close` for the sign of a proxy
      ...(body !== undefined && { "content-type": "application/json" }),
      ...(authorization !== undefined && { authorization }),
    },
  });
  const { promise, resolve, reject } = Promise.withResolvers<JsonResponse>();
  const timer = timeout(
    timeoutMs,
    () => reject(new Error(`no answer within ${duration(timeoutMs)}`)),
  );
  request.on("error", reject).on("response", (response) => read(response).then(resolve, reject));
  request.end(body && Buffer.from(JSON.stringify(body)));
  try {
    return await abortable(promise, signal);
  } finally {
    clearTimeout(timer);
    request.destroy();
  }
}

async function read(response: IncomingMessage): Promise<JsonResponse> {
  const code = response.statusCode!;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    if ((bytes += chunk.length) > MAX_BYTES) throw new Error("the answer has more than 64 MiB");
    chunks.push(chunk);
  }
  try {
    const json = JSON.parse(Buffer.concat(chunks).toString());
    return { code, json: typeof json === "object" ? json ?? undefined : undefined };
  } catch {
    return { code, json: undefined };
  }
}
