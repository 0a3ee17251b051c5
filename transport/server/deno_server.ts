/**
 * A server over `Deno.serve`.
 *
 * Its `shutdown()` is the only way to close the port and keep the connections, but it has faults. It
 * makes HTTP/1 request bodies unreadable (denoland/deno#36809), drops the HTTP/2 streams of a client
 * that answers GOAWAY with GOAWAY, discards the unwritten frames of WebSockets, and cannot be followed
 * by an abort. It is therefore called only once the requests that it would break have ended.
 *
 * @module
 */
import { httpVersionMajor } from "../http2/http_version.ts";
import { type DenoSockets, respondToUpgrade } from "../websocket/deno.ts";
import { GOING_AWAY } from "../websocket/handshake.ts";
import { abortRequest, socketOf, staticBodyOf, streamed } from "./deno_internals.ts";
import type { BindOptions, MemberPort, Relay, RuntimeServer } from "./listen_types.ts";
import { type NativeResponse, toNative } from "./native_response.ts";
import { GRACE_MS, isFromPeer, type Requests, unavailable } from "./requests.ts";

/** A shutdown buffers bodies up to this size, so that steady small uploads do not keep the port open. */
const READ_AHEAD_BYTES = 1024 * 1024;
/** Deno reports a response as sent while its last bytes are in a buffer. They get this long. */
const FLUSH_MS = 3_000;
/** It reports a string or bytes at once. A larger body gets the time that a slow client needs. */
const LARGE_BYTES = 256 * 1024;
/** More than this waits for the acknowledgements of an HTTP/2 client. */
const WINDOW_BYTES = 65_535;
const SLOW_BYTES_PER_MS = 16;
/** The time allowed for an HTTP/2 client to acknowledge a response, or to answer GOAWAY. */
const ROUND_TRIP_MS = 250;
/** A late HTTP/2 request waits this long for the earlier ones to end. */
const HOLD_MS = 3_000;
const POLL_MS = 20;

interface DenoAddr {
  readonly hostname: string;
  readonly port: number;
}

interface DenoInfo {
  readonly remoteAddr: DenoAddr;
  readonly completed: Promise<void>;
}

/** The required subset of the global `Deno`. */
export interface DenoServe extends DenoSockets {
  readonly permissions: { querySync(permission: object): { readonly state: string } };
  serve(
    options: Record<string, unknown>,
    handler: (request: Request, info: DenoInfo) => Response | Promise<Response>,
  ): {
    readonly addr: DenoAddr;
    readonly finished: Promise<void>;
    shutdown(): Promise<void>;
    unref(): void;
  };
}

export function listenDeno(
  runtime: DenoServe,
  Native: NativeResponse,
  options: BindOptions,
  requests: Requests,
  member: MemberPort | undefined,
  relay: Relay | undefined,
): RuntimeServer {
  const abort = new AbortController();
  const unsent = new Set<Request>();
  /** The unsent requests that `shutdown()` can no longer harm. */
  const safe = new WeakSet<Request>();
  /** Each responds in place of a running handler. */
  const responders = new Map<Request, (response: Response) => void>();
  let state: "open" | "draining" | "late" | "portClosed" | "drained" = "open";
  let sentAtMs = -Infinity;
  let largeUntilMs = -Infinity;
  /** The last time at which an HTTP/2 response may have been on its way. */
  let fragileAtMs = -Infinity;
  let portClosedAtMs = Infinity;

  const refusal = (): Response => toNative(Native, unavailable());
  const forget = (request: Request): boolean => {
    const wasUnsent = unsent.delete(request);
    requests.unsent = unsent.size;
    return wasUnsent;
  };
  const isBareHttp2 = (request: Request) =>
    relay === undefined && httpVersionMajor(request, undefined) === 2;
  const isOpenHttp2 = (request: Request): boolean => {
    try {
      return httpVersionMajor(request, undefined) === 2;
    } catch {
      return false; // Deno hides the headers of a request that has ended.
    }
  };
  const isFragile = (request: Request): boolean => {
    try {
      return !safe.has(request) && (isUpload(request) || isBareHttp2(request));
    } catch {
      return false; // Deno hides the headers of a request that has ended.
    }
  };
  const outgoing = (request: Request, given: Response): Response => {
    const response = toNative(Native, given);
    if (response.status === 101) {
      trackSocket(socketOf(response), requests, () => relay?.drop(request));
    }
    const body = member === undefined ? staticBodyOf(Native, response) : undefined;
    if (body === undefined || body.length <= WINDOW_BYTES) return response;
    if (isOpenHttp2(request)) return streamed(Native, response, body);
    if (body.length <= LARGE_BYTES) return response;
    largeUntilMs = Math.max(largeUntilMs, performance.now() + body.length / SLOW_BYTES_PER_MS);
    return response;
  };
  const handle = (request: Request, info: DenoInfo): Response | Promise<Response> => {
    const response = request.method === "GET" && request.headers.has("upgrade")
      ? respondToUpgrade(runtime, request, () => options.fetch(request, info))
      : options.fetch(request, info);
    if (!("then" in response)) return outgoing(request, response);
    return new Promise((respond) => {
      responders.set(request, respond);
      void response.then((response) => {
        if (responders.delete(request)) respond(outgoing(request, response));
        else response.body?.cancel().catch(() => {});
      });
    });
  };
  /** Steady traffic must not keep the port open, and no handler may run whose response would be lost. */
  const handleInDrain = async (request: Request, info: DenoInfo): Promise<Response> => {
    if (request.headers.has("sec-websocket-key")) return refusal();
    if (isUpload(request)) {
      const isSmall = Number(request.headers.get("content-length") ?? NaN) <= READ_AHEAD_BYTES;
      if (portClosedAtMs < Infinity || (state === "late" && !isSmall)) return refusal();
      const release = () => safe.add(request);
      if (isSmall) request.clone().arrayBuffer().then(release, release);
    } else if (state === "draining" && isBareHttp2(request)) {
      fragileAtMs = performance.now();
    } else if (isBareHttp2(request)) {
      safe.add(request);
      const { signal } = request;
      const untilMs = performance.now() + HOLD_MS;
      while (performance.now() < portClosedAtMs + ROUND_TRIP_MS) {
        if (portClosedAtMs === Infinity && performance.now() >= untilMs) return refusal();
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
      if (signal.aborted) return refusal();
    }
    return await handle(request, info);
  };
  const server = runtime.serve({
    hostname: options.hostname,
    port: options.port ?? 0,
    signal: abort.signal,
    onListen: () => {},
  }, (request, info) => {
    if (member !== undefined || isFromPeer(request)) return handle(request, info);
    const onSent = () => forget(request) && (sentAtMs = performance.now());
    requests.unsent = unsent.add(request).size;
    info.completed.then(onSent, onSent);
    return state === "open" ? handle(request, info) : handleInDrain(request, info);
  });
  member?.keepAlive.add(server);
  const { hostname, port } = server.addr;
  return {
    hostname,
    port,
    abort: abortRequest,
    cut: (request) => void (forget(request) && relay?.abandon(request)),
    drain(elapsedMs) {
      const nowMs = performance.now();
      if (state === "open" && relay === undefined) fragileAtMs = sentAtMs;
      if (portClosedAtMs === Infinity) {
        state = elapsedMs < GRACE_MS ? "draining" : "late";
        const fragile = [...unsent].filter(isFragile);
        if (fragile.some(isBareHttp2)) fragileAtMs = nowMs;
        if (fragile.length + requests.sockets.size === 0 && nowMs - fragileAtMs >= ROUND_TRIP_MS) {
          state = "portClosed";
          portClosedAtMs = nowMs;
          const end = () => state = "drained";
          server.shutdown().then(end, end);
        }
      }
      const isClosed = state === "drained";
      const mayWrite = Math.min(nowMs - sentAtMs, elapsedMs) < FLUSH_MS || nowMs < largeUntilMs;
      return { isWriting: mayWrite && !isClosed, isClosed };
    },
    async close() {
      // An abort would send the code 1005, which RFC 6455 (7.4.1) forbids on the wire.
      for (const socket of requests.sockets) socket.close();
      // The relay has dropped the connections. Deno would cancel a stalled body before it aborts the signal.
      if (relay !== undefined) unsent.forEach(abortRequest);
      if (portClosedAtMs === Infinity) {
        abort.abort();
        return await server.finished;
      }
      requests.refuses = true;
      requests.failEventStreams();
      for (const [request, respond] of responders) {
        responders.delete(request);
        respond(refusal());
        abortRequest(request);
      }
      server.unref();
    },
  };
}

function trackSocket(socket: WebSocket | undefined, { sockets }: Requests, cut: () => void): void {
  if (socket === undefined) return;
  const tracked = { close: () => socket.close(GOING_AWAY), cut };
  // A socket whose client left before the response has no event at all.
  socket.addEventListener("open", () => sockets.add(tracked));
  for (const type of ["close", "error"]) {
    socket.addEventListener(type, () => sockets.delete(tracked));
  }
}

/** Whether a request has a body and uses HTTP/1. */
function isUpload(request: Request): boolean {
  const { method, headers } = request;
  return method !== "GET" && method !== "HEAD" && httpVersionMajor(request, undefined) === 1 &&
    (headers.has("transfer-encoding") || Number(headers.get("content-length")) > 0);
}
