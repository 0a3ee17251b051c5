/**
 * A server over `Deno.serve`.
 *
 * Its `shutdown()` is the only way to close the port and keep the connections, but it has faults. It
 * makes HTTP/1 request bodies unreadable (denoland/deno#36809), drops the HTTP/2 streams of a client
 * that answers GOAWAY with GOAWAY, and cannot be followed by an abort. It is therefore called only
 * once the requests that it would break have ended.
 *
 * @module
 */
import { httpVersionMajor } from "../http2/http_version.ts";
import { DenoSockets } from "../websocket/deno_sockets.ts";
import type { BindOptions, MemberPort, RuntimeServer } from "./listen_types.ts";
import { isFromPeer, unavailable } from "./requests.ts";

/** A shutdown buffers bodies up to this size, so that steady small uploads do not keep the port open. */
const READ_AHEAD_BYTES = 1024 * 1024;

interface DenoAddr {
  readonly hostname: string;
  readonly port: number;
}

interface DenoInfo {
  readonly remoteAddr: DenoAddr;
  readonly completed: Promise<void>;
}

/** The required subset of the global `Deno`. */
export interface DenoServe {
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
  options: BindOptions,
  member: MemberPort | undefined,
): RuntimeServer {
  const abort = new AbortController();
  const sockets = new DenoSockets();
  /** The requests that may keep the port open. */
  const unfinished = new Set<Request>();
  /** Each responds in place of a running handler. */
  const responders = new Set<(response: Response) => void>();
  let state: "open" | "draining" | "portClosed" | "drained" = "open";

  const track = (request: Request, info: DenoInfo): void => {
    const forget = () => unfinished.delete(request);
    if (state !== "open" && !hasBody(request)) return;
    unfinished.add(request);
    info.completed.then(forget, forget);
    if (
      state !== "open" && Number(request.headers.get("content-length") ?? NaN) <= READ_AHEAD_BYTES
    ) {
      request.clone().arrayBuffer().then(forget, forget);
    }
  };
  const server = runtime.serve({
    hostname: options.hostname,
    port: options.port ?? 0,
    signal: abort.signal,
    onListen: () => {},
  }, (request, info) => {
    if (member === undefined && !isFromPeer(request)) track(request, info);
    const response = options.fetch(request, info);
    if (!("then" in response)) return sockets.track(response);
    return new Promise((respond) => {
      responders.add(respond);
      void response.then((response) => {
        responders.delete(respond);
        respond(sockets.track(response));
      });
    });
  });
  member?.keepAlive.add(server);
  const { hostname, port } = server.addr;
  return {
    hostname,
    port,
    drain() {
      sockets.close();
      if (state === "open") state = "draining";
      if (state === "draining" && !unfinished.values().some(breaksOnShutdown)) {
        state = "portClosed";
        const end = () => state = "drained";
        server.shutdown().then(end, end);
      }
      return { isDrained: state === "drained", hasWebSockets: sockets.size > 0 };
    },
    async close() {
      sockets.close();
      if (state === "open" || state === "draining") {
        abort.abort();
        return await server.finished;
      }
      for (const respond of responders) respond(unavailable());
      server.unref();
    },
  };
}

function hasBody({ method, headers }: Request): boolean {
  return method !== "GET" && method !== "HEAD" &&
    (headers.has("transfer-encoding") || Number(headers.get("content-length")) > 0);
}

function breaksOnShutdown(request: Request): boolean {
  try {
    return hasBody(request) || httpVersionMajor(request, undefined) === 2;
  } catch {
    return false; // Deno hides the headers of a request that has ended.
  }
}
