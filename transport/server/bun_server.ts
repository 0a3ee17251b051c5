/**
 * A server over `Bun.serve`.
 *
 * @module
 */
import { deferringUpgrades, websocket } from "../websocket/bun.ts";
import { GOING_AWAY } from "../websocket/handshake.ts";
import { disconnected, dispatchAbort } from "./abort.ts";
import { timeoutsOf } from "./limits.ts";
import type { BindOptions, MemberPort, RuntimeServer } from "./listen_types.ts";
import { type NativeResponse, toNative } from "./native_response.ts";
import { copyOf } from "./request_copy.ts";
import { isFromPeer, type Requests, type TrackedSocket } from "./requests.ts";

/** The required subset of the global `Bun`. */
export interface BunServe {
  serve(options: Record<string, unknown>): {
    readonly port: number;
    readonly address: { readonly address: string };
    /** The requests whose clients still await a part of the response. */
    readonly pendingRequests: number;
    stop(closeActiveConnections?: boolean): Promise<void>;
    unref(): void;
  };
}

interface BunEnv {
  timeout(request: Request, seconds: number): void;
}

interface BunSocket {
  close(code: number): void;
  terminate(): void;
}

type SocketHandler = (socket: BunSocket, ...rest: unknown[]) => unknown;

/** Bun checks timeouts every 4 s, so one may fire that much early. */
function bunSeconds(ms: number): number {
  return ms === 0 ? 0 : Math.ceil(ms / 1_000) + 4;
}

/**
 * Bun's timeout also ends an upload that is slower than 16 kB/s, so it must be renewed.
 *
 * @returns A copy that reports each chunk of the body, and a server that takes it for the original.
 */
function withProgress(request: Request, env: BunEnv, onChunk: () => void): [Request, BunEnv] {
  const progress = new TransformStream<Uint8Array, Uint8Array>({
    transform: (chunk, sink) => (onChunk(), sink.enqueue(chunk)),
  });
  const body = request.body!.pipeThrough(progress, { preventCancel: true });
  const copy = copyOf(request, { body });
  const server = new Proxy(env, {
    get(target, name) {
      const value = Reflect.get(target, name);
      if (typeof value !== "function") return value;
      return (...args: unknown[]) =>
        value.apply(target, args.map((one) => one === copy ? request : one));
    },
  });
  return [copy, server];
}

/** The signal that copies of a request and `fetch(request)` follow. */
function builtInSignal(request: Request): AbortSignal {
  return Reflect.get(Object.getPrototypeOf(request), "signal", request);
}

const controllers = new WeakMap<Request, AbortController>();

/** Bun's signal aborts only on a real disconnect. This one follows it, and is made when it is first read. */
const OWN_SIGNAL: PropertyDescriptor = {
  configurable: true,
  get(this: Request): AbortSignal {
    const known = controllers.get(this);
    if (known !== undefined) return known.signal;
    const controller = new AbortController();
    const builtIn = builtInSignal(this);
    controllers.set(this, controller);
    if (builtIn.aborted) controller.abort(builtIn.reason);
    else builtIn.addEventListener("abort", () => controller.abort(builtIn.reason));
    return controller.signal;
  },
};

export function listenBun(
  runtime: BunServe,
  Native: NativeResponse,
  options: BindOptions,
  requests: Requests,
  member: MemberPort | undefined,
): RuntimeServer {
  // Bun applies its header timeout to idle HTTP/2 connections too.
  const { idleTimeoutMs = Infinity } = options;
  const { headersMs, idleMs } = timeoutsOf(
    idleTimeoutMs === Infinity ? options : { headersTimeoutMs: idleTimeoutMs, ...options },
  );
  const native = (response: Response): Response => toNative(Native, response);
  const fetch = deferringUpgrades((request, env) => {
    const response = options.fetch(request, env);
    return "then" in response ? response.then(native) : native(response);
  }, options.websocket !== undefined);
  const sockets = new Map<BunSocket, TrackedSocket>();
  const handlers = websocket(options.websocket as Record<"open" | "close", SocketHandler>);
  const server = runtime.serve({
    hostname: options.hostname,
    port: options.port ?? 0,
    http2: true,
    // Applies until the headers are complete; then the request gets its own.
    idleTimeout: bunSeconds(headersMs),
    // A connection between peers is one request; by default it ends after 128 MiB.
    maxRequestBodySize: Infinity,
    websocket: {
      ...handlers,
      open(socket: BunSocket) {
        const tracked = { close: () => socket.close(GOING_AWAY), cut: () => socket.terminate() };
        sockets.set(socket, tracked);
        requests.sockets.add(tracked);
        return handlers.open(socket);
      },
      close(socket: BunSocket, ...rest: unknown[]) {
        requests.sockets.delete(sockets.get(socket)!);
        sockets.delete(socket);
        return handlers.close(socket, ...rest);
      },
    },
    fetch(request: Request, env: BunEnv) {
      if (request.method === "GET") Object.defineProperty(request, "signal", OWN_SIGNAL);
      if (idleMs !== headersMs) env.timeout(request, bunSeconds(idleMs));
      if (idleMs === 0 || request.body === null || isFromPeer(request)) return fetch(request, env);
      return fetch(...withProgress(request, env, () => env.timeout(request, bunSeconds(idleMs))));
    },
  });
  member?.keepAlive.add(server);
  let stopping: Promise<unknown> | undefined;
  let isClosed = false;
  return {
    hostname: server.address.address, // `options.hostname` may be an unresolved name.
    port: server.port,
    abort: (request) => dispatchAbort(builtInSignal(request), disconnected()),
    cut() {}, // Bun can only time a whole connection out.
    drain() {
      stopping ??= server.stop().then(() => isClosed = true);
      return { isWriting: server.pendingRequests > requests.stalledStreams, isClosed };
    },
    async close() {
      const stopped = server.stop(true);
      // After a graceful stop, the promise waits for handlers that may never end.
      if (stopping === undefined) await stopped;
    },
  };
}
