/**
 * HTTP requests over `node:http` and `node:https`. The modules are loaded on first use, so that a browser bundle has none.
 *
 * @module
 */
import type { Agent, ClientRequest, IncomingMessage, RequestOptions } from "node:http";
import type { ClientTlsOptions } from "../../../transport/http2/options.ts";
import { endToEndFields, headersOf } from "../../../transport/server/headers.ts";
import { expecting } from "../../../transport/tls/server_identity.ts";
import { currentCredentials } from "../../../transport/tls/current_credentials.ts";

const CONNECT_TIMEOUT_MS = 10_000;
/** Of a pooled connection. Below the 5 s after which Node's servers close theirs. */
const IDLE_TIMEOUT_MS = 4_000;
const MAX_HEADER_BYTES = 256 * 1024;
/** A response up to this size frees its connection even if nobody reads it. */
const READ_AHEAD_BYTES = 64 * 1024;

/** Without `proxyEnv`, Deno takes proxies from the environment. Its own types lack that option. */
const POOLING = { keepAlive: true, timeout: IDLE_TIMEOUT_MS, proxyEnv: {} };

/** By scheme and `serverName`, since an agent would reuse a connection that was checked for another IP address. */
const agents: Record<string, Agent> = {};

/** A request in the form that `node:http` takes with the least work. */
export interface Message {
  readonly method: string;
  /** Parsing a URL for each request would be slower. */
  readonly target: Pick<RequestOptions, "hostname" | "port" | "path" | "auth">;
  /** By lower-case name. The framing headers are set in place. */
  readonly headers: Record<string, string>;
  readonly body: Uint8Array | ReadableStream<Uint8Array> | null;
  readonly tls: ClientTlsOptions | undefined;
  /** Whether the response is for another connection, and so loses its hop-by-hop headers. */
  readonly isRelayed: boolean;
}

/**
 * Sends one request exactly as given, once. Unlike `fetch`, it keeps `Host`, adds only framing headers, uses no proxy, follows no redirect,
 * decompresses nothing, has no response timeout, and can present a client certificate. The options of Deno's and Bun's `fetch` cannot
 * match that: both add `accept` and `user-agent`, and repeat some unsafe requests.
 */
export class Exchange {
  readonly #response = Promise.withResolvers<Response>();
  #outgoing: ClientRequest | undefined;
  #aborted: { readonly reason: unknown } | undefined;

  /** Rejects {@link send}, now or when it is called, or breaks the response's body. It costs less than a signal. */
  readonly abort = (reason: unknown): void => {
    this.#aborted ??= { reason };
    if (this.#outgoing === undefined) return;
    this.#response.reject(reason);
    this.#outgoing.destroy();
  };

  /** @param signal Aborts the exchange until the end of the response's body. */
  send(message: Message, signal?: AbortSignal | null): Promise<Response> {
    signal?.throwIfAborted();
    if (this.#aborted !== undefined) throw this.#aborted.reason;
    const { body, isRelayed } = message;
    const { promise, resolve, reject } = this.#response;
    const outgoing = this.#outgoing = open(message);
    if (signal) {
      // The option `signal` of `node:http` would watch each request for all the ways in which a stream ends.
      const abort = () => this.abort(signal.reason);
      signal.addEventListener("abort", abort);
      outgoing.on("close", () => signal.removeEventListener("abort", abort));
    }
    outgoing.on("error", reject).on("response", (incoming) => {
      responseOf(incoming, outgoing.method, isRelayed).then(resolve, this.abort);
    }).on("upgrade", (_, socket) => {
      socket.destroy();
      this.abort(new Error("the server switched protocols without being asked"));
    });
    if (body instanceof ReadableStream) upload(body, outgoing).catch(this.abort);
    else outgoing.end(body);
    return promise;
  }
}

/** An {@link Exchange} with the arguments of `fetch`. */
export async function directFetch(
  url: string,
  init: RequestInit,
  tls?: ClientTlsOptions,
): Promise<Response> {
  const { urlToHttpOptions } = globalThis.process.getBuiltinModule("node:url");
  const headers = Object.fromEntries(new Headers(init.headers));
  return await new Exchange().send({
    method: init.method ?? "GET",
    target: urlToHttpOptions(new URL(url)),
    headers,
    body: await encoded(init.body ?? null, headers),
    tls,
    isRelayed: false,
  }, init.signal);
}

/** Also adds the body's type to the headers. */
async function encoded(
  body: BodyInit | null,
  headers: Message["headers"],
): Promise<Message["body"]> {
  if (body === null || body instanceof ReadableStream) return body;
  const written = new Response(body);
  void written.bodyUsed; // until then, the class of `@hono/node-server` calls every body text
  const type = written.headers.get("content-type");
  if (type) headers["content-type"] ??= type;
  return new Uint8Array(await written.arrayBuffer());
}

function open(message: Message): ClientRequest {
  const { method, target: { hostname, port, path, auth }, tls } = message;
  const http = globalThis.process.getBuiltinModule(
    tls ? "node:https" : "node:http" as "node:https",
  );
  const agent = agents[tls ? `https ${tls.serverName ?? ""}` : "http"] ??= new http.Agent(POOLING);
  const headers = framed(message);
  const options = {
    method,
    hostname,
    port,
    path,
    auth,
    headers,
    agent,
    maxHeaderSize: MAX_HEADER_BYTES,
  };
  const outgoing = http.request(tls ? { ...options, ...tlsOptionsOf(hostname!, tls) } : options);
  if (!outgoing.reusedSocket) watchSocket(outgoing);
  // Deno repeats any request that has this flag when its connection closes, even an aborted one.
  if ("Deno" in globalThis) outgoing.reusedSocket = false;
  return outgoing;
}

/** Says where the body ends, which `node:http` omits for DELETE and OPTIONS. */
function framed({ headers, body }: Message): Message["headers"] {
  if (body instanceof Uint8Array) headers["content-length"] = String(body.length);
  else if (body === null) delete headers["content-length"];
  else if (!("content-length" in headers)) headers["transfer-encoding"] = "chunked";
  return headers;
}

function tlsOptionsOf(host: string, tls: ClientTlsOptions): object {
  const { ca, cert, key } = currentCredentials(tls)!;
  // The default is the `Host` header, which names the site and not the member. SNI allows no IP address.
  const identity = tls.serverName === undefined
    ? { servername: /:|^[\d.]+$/.test(host) ? "" : host }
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

async function responseOf(
  incoming: IncomingMessage,
  method: string,
  isRelayed: boolean,
): Promise<Response> {
  const { statusCode: status = 502, statusMessage: statusText = "", rawHeaders } = incoming;
  incoming.on("error", () => {}); // the body's reader gets it
  const fields = headersOf(rawHeaders);
  const headers = isRelayed ? endToEndFields(fields) : fields;
  if (method === "HEAD" || [204, 205, 304].includes(status)) {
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
