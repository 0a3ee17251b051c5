/**
 * HTTP requests over `node:http` and `node:https`. The modules are loaded on first use, so that a browser bundle has none.
 *
 * @module
 */
import type { Agent, ClientRequest, IncomingMessage } from "node:http";
import type { ClientTlsOptions } from "../../../transport/http2/options.ts";
import { headersOf } from "../../../transport/server/headers.ts";
import { expecting } from "../../../transport/tls/server_identity.ts";
import { currentCredentials } from "../../../transport/tls/current_credentials.ts";

const CONNECT_TIMEOUT_MS = 10_000;
/** Of a pooled connection. Below the 5 s after which Node's servers close theirs. */
const IDLE_TIMEOUT_MS = 4_000;
const MAX_HEADER_BYTES = 256 * 1024;
/** A response up to this size frees its connection even if nobody reads it. */
const READ_AHEAD_BYTES = 64 * 1024;

/** By scheme and `serverName`, since an agent would reuse a connection that was checked for another IP address. */
const agents: Record<string, Agent> = {};

/**
 * Sends a request exactly as given, once. Unlike `fetch`, it keeps `Host`, adds only framing headers, uses no proxy, follows no redirect,
 * decompresses nothing, has no response timeout, and can present a client certificate.
 */
export async function directFetch(
  url: string,
  init: RequestInit,
  tls?: ClientTlsOptions,
): Promise<Response> {
  const { method = "GET", signal } = init;
  const { headers, body } = await framed(init);
  signal?.throwIfAborted();
  const scheme = tls ? "https" : "http";
  const http = globalThis.process.getBuiltinModule(`node:${scheme}` as "node:https");
  // Without `proxyEnv`, Deno takes proxies from the environment.
  const pooling = { keepAlive: true, timeout: IDLE_TIMEOUT_MS, proxyEnv: {} };
  const outgoing = http.request(url, {
    method,
    headers,
    agent: agents[`${scheme} ${tls?.serverName ?? ""}`] ??= new http.Agent(pooling),
    maxHeaderSize: MAX_HEADER_BYTES,
    ...(tls && tlsOptionsOf(url, tls)),
  });
  // Deno repeats any request that has this flag when its connection closes, even an aborted one.
  if ("Deno" in globalThis) outgoing.reusedSocket = false;
  watchSocket(outgoing);
  return await new Promise((resolve, reject) => {
    const fail = (error: unknown) => {
      reject(error);
      outgoing.destroy();
    };
    if (signal) {
      // The option `signal` of `node:http` would watch each request for all the ways in which a stream ends.
      const abort = () => fail(signal.reason);
      signal.addEventListener("abort", abort);
      outgoing.on("close", () => signal.removeEventListener("abort", abort));
    }
    outgoing.on("error", reject).on("response", (incoming) => {
      responseOf(incoming, outgoing).then(resolve, fail);
    }).on("upgrade", (_, socket) => {
      socket.destroy();
      fail(new Error("the server switched protocols without being asked"));
    });
    if (body instanceof ReadableStream) upload(body, outgoing).catch(fail);
    else outgoing.end(body);
  });
}

interface Framed {
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | ReadableStream<Uint8Array>;
}

/** Says where the body ends, which `node:http` omits for DELETE and OPTIONS. */
async function framed({ headers: given = {}, body = null }: RequestInit): Promise<Framed> {
  const headers = Object.fromEntries(given instanceof Headers ? given : new Headers(given));
  if (body === null) {
    if ("content-length" in headers) delete headers["content-length"];
    return { headers };
  }
  if (body instanceof ReadableStream) {
    if (!("content-length" in headers)) headers["transfer-encoding"] = "chunked";
    return { headers, body };
  }
  const encoded = body instanceof ArrayBuffer ? undefined : new Response(body);
  void encoded?.bodyUsed; // until then, the class of `@hono/node-server` calls every body text
  const type = encoded?.headers.get("content-type");
  if (type) headers["content-type"] ??= type;
  const bytes = new Uint8Array(await encoded?.arrayBuffer() ?? body as ArrayBuffer);
  headers["content-length"] = String(bytes.length);
  return { headers, body: bytes };
}

function tlsOptionsOf(url: string, tls: ClientTlsOptions): object {
  const { ca, cert, key } = currentCredentials(tls)!;
  const { hostname } = new URL(url);
  // The default is the `Host` header, which names the site and not the member. SNI allows no IP address.
  const identity = tls.serverName === undefined
    ? { servername: /^\[|^[\d.]+$/.test(hostname) ? "" : hostname }
    : expecting(tls.serverName);
  return { ca, cert, key, ...identity, rejectUnauthorized: tls.rejectUnauthorized ?? true };
}

function watchSocket(outgoing: ClientRequest): void {
  outgoing.once("socket", (socket) => {
    if (!socket.connecting) return;
    // An abort at the end of a response fails the socket after the request has stopped listening.
    socket.on("error", () => {});
    const timer = setTimeout(() => {
      outgoing.destroy(Object.assign(new Error("connect timed out"), { syscall: "connect" }));
    }, CONNECT_TIMEOUT_MS);
    const stop = () => clearTimeout(timer);
    socket.once("connect", stop).once("close", stop);
  });
}

async function upload(body: ReadableStream<Uint8Array>, outgoing: ClientRequest): Promise<void> {
  let leftBytes = Number(outgoing.getHeader("content-length") ?? Infinity);
  let wake = () => {};
  outgoing.on("drain", () => wake()).on("close", () => wake()).flushHeaders();
  // Reading only once connected leaves the body whole for another attempt.
  await new Promise<void>((resolve) => {
    wake = resolve;
    outgoing.once(
      "socket",
      (socket) => socket.connecting ? socket.once("connect", resolve) : resolve(),
    );
  });
  if (outgoing.destroyed) return;
  for await (const chunk of body) {
    if (outgoing.destroyed) return;
    // The server would take surplus bytes for the next request.
    if ((leftBytes -= chunk.length) < 0) break;
    if (!outgoing.write(chunk)) await new Promise<void>((resolve) => wake = resolve);
  }
  if (leftBytes !== 0 && leftBytes !== Infinity) {
    throw new TypeError("the request's body does not match its content-length");
  }
  outgoing.end();
}

async function responseOf(incoming: IncomingMessage, outgoing: ClientRequest): Promise<Response> {
  const { statusCode: status = 502, statusMessage: statusText = "", rawHeaders } = incoming;
  incoming.on("error", () => {}); // the body's reader gets it
  const headers = headersOf(rawHeaders);
  if (outgoing.method === "HEAD" || [204, 205, 304].includes(status)) {
    incoming.resume();
    return new Response(null, { status, statusText, headers });
  }
  await null; // the parser finishes the bytes that came with the head
  if (incoming.complete) {
    const bytes: Uint8Array<ArrayBuffer> | null = incoming.read();
    incoming.resume();
    return new Response(new Uint8Array(bytes ?? []), { status, statusText, headers });
  }
  const chunks = incoming[Symbol.asyncIterator]();
  const body = new ReadableStream<Uint8Array>(
    {
      async pull(sink) {
        const { done, value } = await chunks.next();
        if (done) sink.close();
        else sink.enqueue(new Uint8Array(value));
      },
      cancel: () => void incoming.destroy(),
    },
    { highWaterMark: READ_AHEAD_BYTES, size: ({ length }) => length },
  );
  return new Response(body, { status, statusText, headers });
}
